package gormchange

import (
	"context"
	"errors"
	"testing"

	gormpostgres "gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/examples/gormcallbacks"
	"github.com/peercache/peercache/gormchange"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/postgres"
)

var errUndo = errors.New("undo")

func inPostgreSQL(address string) database {
	return database{
		dialector: func() gorm.Dialector { return gormpostgres.Open(address) },
		restartID: "SELECT setval('products_id_seq', 3)",
	}
}

func TestPostgreSQL(t *testing.T) {
	s := newShop(t, inPostgreSQL(postgres.Start(t)))
	s.testWrites(t)
	t.Run("a late commit", s.testLateCommit) // it leaves the second row uncached
	t.Run("failures", s.testFailures)        // last, because it closes a node
}

func (s *shop) testWrites(t *testing.T) {
	t.Run("transactions", func(t *testing.T) { s.testTransactions(t, s.writer(t, gorm.Config{})) })
	t.Run("PrepareStmt", func(t *testing.T) { s.testTransactions(t, s.writer(t, gorm.Config{PrepareStmt: true})) })
	t.Run("callbacks", func(t *testing.T) { s.testCallbacks(t, s.writer(t, gorm.Config{})) })
	t.Run("SkipDefaultTransaction", s.testWithoutDefaultTransaction)
	t.Run("handles", s.testHandles)
}

func (s *shop) testTransactions(t *testing.T, db *gorm.DB) {
	first := func(tx *gorm.DB) error { return s.setPrice(tx, 1) }
	prepared := &gorm.Session{PrepareStmt: true}
	for name, write := range map[string]func() error{
		"Transaction": func() error { return db.Transaction(first) },
		"nested": func() error {
			return db.Transaction(func(tx *gorm.DB) error {
				defer s.readAll() // after the inner commit
				return tx.Transaction(first)
			})
		},
		"nested, and rolled back": func() error {
			return db.Transaction(func(tx *gorm.DB) error {
				err := first(tx)
				_ = tx.Transaction(func(tx *gorm.DB) error { return errors.Join(s.setPrice(tx, 2), errUndo) })
				return err
			})
		},
		"a target from before a rollback to a savepoint": func() error {
			tx := db.Begin()
			return errors.Join(
				tx.SavePoint("a").Error, first(tx), tx.RollbackTo("a").Error,
				tx.Exec("UPDATE products SET price = 5 WHERE id = 1").Error, tx.Commit().Error)
		},
		"a prepared session": func() error { return db.Session(prepared).Transaction(first) },
		"a prepared session inside": func() error {
			return db.Transaction(func(tx *gorm.DB) error { return first(tx.Session(prepared)) })
		},
		"Create with a new ID": func() error {
			return db.Transaction(func(tx *gorm.DB) error {
				p := Product{Name: "Mate"}
				return errors.Join(tx.Create(&p).Error, s.invalidate(tx, p.ID))
			})
		},
		"many targets": func() error {
			return db.Transaction(func(tx *gorm.DB) (err error) {
				for id := range int64(600) { // more than a local cache invalidates one by one
					err = errors.Join(err, gormchange.Invalidate(tx, s.replicas[0].products.ForKeys(100+id)))
				}
				return errors.Join(err, first(tx))
			})
		},
	} {
		t.Run(name, func(t *testing.T) { s.wantWritten(t, localAndShared, write) })
	}
}

func (s *shop) testHandles(t *testing.T) {
	first := func(tx *gorm.DB) error { return s.setPrice(tx, 1) }
	db := s.open(t, gorm.Config{})
	earlier := db.WithContext(t.Context())
	pool, err := db.DB()
	check(t, errors.Join(err, gormchange.Use(db, s.replicas[0].node)))

	wantError(t, s.wantRefused(t, func() error { return s.plain.Transaction(first) }), "without Use")
	wantError(t, s.wantRefused(t, func() error { return earlier.Transaction(first) }), "without Use")
	wantError(t, s.wantRefused(t, func() error {
		return db.Connection(func(conn *gorm.DB) error { return conn.Transaction(first) })
	}), "inside db.Connection")
	wantError(t, s.wantRefused(t, func() error {
		return db.Transaction(func(tx *gorm.DB) error {
			return errors.Join(tx.Exec("UPDATE products SET price = 5").Error, s.invalidate(db, 1))
		})
	}), "outside a transaction")

	check(t, db.Transaction(func(tx *gorm.DB) error {
		for _, handle := range []*gorm.DB{db, tx} {
			if got, err := handle.DB(); got != pool || err != nil {
				t.Errorf("DB returns %p, %v, want %p", got, err, pool)
			}
		}
		return nil
	}))
}

func (s *shop) testFailures(t *testing.T) {
	writer := s.replicas[0]
	db := s.writer(t, gorm.Config{})
	pool, err := db.DB()
	check(t, err)
	wantNotRun := func(t *testing.T, err error) {
		if !errors.Is(err, cluster.ErrCommitNotRun) {
			t.Errorf("got %v, want ErrCommitNotRun", err)
		}
		harness.Eventually(t, "the transaction has ended", func() bool { return pool.Stats().InUse == 0 })
	}

	t.Run("a commit that violates a constraint", func(t *testing.T) {
		check(t, db.Exec("CREATE TABLE orders (product bigint REFERENCES products (id) DEFERRABLE INITIALLY DEFERRED)").Error)
		isAtCommit := false
		err := s.wantRefused(t, func() error {
			return db.Transaction(func(tx *gorm.DB) error {
				err := errors.Join(s.setPrice(tx, 1), tx.Exec("INSERT INTO orders VALUES (404)").Error)
				isAtCommit = err == nil
				return err
			})
		})
		if !isAtCommit || errors.Is(err, cluster.ErrCommitNotRun) {
			t.Errorf("got %v, want the commit's error", err)
		}
	})
	t.Run("a context that ends before the commit", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		wantNotRun(t, s.wantRefused(t, func() error {
			return db.WithContext(ctx).Transaction(func(tx *gorm.DB) error {
				defer cancel()
				return s.setPrice(tx, 1)
			})
		}))
	})
	t.Run("a bare Save on a closed node", func(t *testing.T) {
		s.reset(t)
		check(t, errors.Join(gormcallbacks.Register(db, writer.products), writer.node.Close()))
		wantNotRun(t, db.Save(&Product{ID: 1, Name: "Mate"}).Error)
		if got := s.rows(t)[0]; got != "Assam 10 1" {
			t.Errorf("the row is %q", got)
		}
	})
}

// pauseInCommit lets each commit of an update wait for an advisory lock, even if its client cancels it.
const pauseInCommit = `
CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
	LOOP BEGIN
		PERFORM pg_advisory_xact_lock(1);
		RETURN NULL;
	EXCEPTION WHEN query_canceled THEN END; END LOOP;
END $$;
CREATE CONSTRAINT TRIGGER pause AFTER UPDATE ON products INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION pause()`

// testLateCommit cancels a context during the commit, which takes effect after the transaction has returned an error.
func (s *shop) testLateCommit(t *testing.T) {
	check(t, s.plain.Exec(pauseInCommit).Error)
	db := s.writer(t, gorm.Config{})
	lock := s.plain.Begin()
	check(t, lock.Exec("SELECT pg_advisory_xact_lock(1)").Error)
	hasRow := func(query string) func() bool {
		return func() bool { return s.plain.Exec(query).RowsAffected > 0 }
	}
	s.wantWritten(t, localAndShared, func() error {
		ctx, cancel := context.WithCancel(t.Context())
		result := make(chan error, 1)
		go func() {
			result <- db.WithContext(ctx).Transaction(func(tx *gorm.DB) error { return s.setPrice(tx, 2) })
		}()
		harness.Eventually(t, "the commit waits", hasRow("SELECT FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"))
		cancel()
		if err := <-result; !errors.Is(err, context.Canceled) || errors.Is(err, cluster.ErrCommitNotRun) {
			t.Errorf("got %v, want the error of a canceled commit", err)
		}
		s.readAll()
		err := lock.Rollback().Error
		harness.Eventually(t, "the commit takes effect", hasRow("SELECT FROM products WHERE price = 99"))
		return err
	})
}
