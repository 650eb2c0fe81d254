package gormchange_test

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"gorm.io/gorm"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/gormchange"
	"github.com/peercache/peercache/local"
)

const ada = 7

// service is one replica, whose database and cache have the name Ada.
type service struct {
	*testing.T
	node  *cluster.Node
	users *database
	db    *gorm.DB
	names *local.Cache[int64, string]
}

func withService(t *testing.T, test func(*service)) {
	synctest.Test(t, func(t *testing.T) {
		s := &service{T: t, node: clustertest.Start(t, 1)[0], users: newDatabase("Ada")}
		s.db = s.open()
		s.check(gormchange.Use(s.db, s.node))
		var err error
		s.names, err = local.New(s.node, "names", local.Options[int64, string]{Load: s.users.loadName})
		s.check(err)
		s.wantName("Ada")
		test(s)
		if open := s.users.open.Load(); open != 0 {
			t.Errorf("%d transactions are still open", open)
		}
	})
}

func (s *service) open() *gorm.DB {
	db, err := s.users.handle()
	s.check(err)
	pool, err := db.DB()
	s.check(err)
	s.Cleanup(func() { _ = pool.Close() })
	return db
}

func (s *service) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *service) wantError(err error, text string) {
	s.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		s.Errorf("got %v, want an error with %q", err, text)
	}
}

func (s *service) wantName(want string) {
	s.Helper()
	if got, err := s.names.Get(s.Context(), ada); got != want || err != nil {
		s.Errorf("the cache has %q, %v, want %q", got, err, want)
	}
}

func (s *service) wantCached(want string) {
	s.Helper()
	s.wantName(want)
	loads := s.names.Stats().Loads
	s.wantName(want)
	if s.names.Stats().Loads != loads {
		s.Error("the name is not cached")
	}
}

func (s *service) invalidate(tx *gorm.DB) error {
	return gormchange.Invalidate(tx, s.names.ForKeys(ada))
}

func (s *service) rename(tx *gorm.DB) error {
	err := errors.Join(s.invalidate(tx), tx.Model(&User{ID: ada}).Update("name", "Grace").Error)
	s.wantName("Ada") // this read would undo a Delete
	return err
}

func TestNoReadAfterTheCommitIsOld(t *testing.T) {
	for name, write := range map[string]func(*service) error{
		"Transaction": func(s *service) error { return s.db.Transaction(s.rename) },
		"Begin": func(s *service) error {
			tx := s.db.Begin()
			return errors.Join(s.rename(tx), tx.Commit().Error)
		},
		"a callback of a bare Save": func(s *service) error {
			s.check(s.db.Callback().Update().Before("gorm:update").Register("names", func(tx *gorm.DB) { tx.AddError(s.invalidate(tx)) }))
			return s.db.Save(&User{ID: ada, Name: "Grace"}).Error
		},
	} {
		t.Run(name, func(t *testing.T) {
			withService(t, func(s *service) {
				commits := 0
				s.users.afterCommit = func() error {
					commits++
					s.wantName("Grace")
					return nil
				}
				s.check(write(s))
				s.wantCached("Grace")
				if commits != 1 {
					s.Errorf("%d commits, want 1", commits)
				}
			})
		})
	}
}

func TestCommitWhoseAnswerIsLostLeavesNoOldValue(t *testing.T) {
	withService(t, func(s *service) {
		s.users.afterCommit = func() error { return errors.New("connection lost") }
		s.wantError(s.db.Transaction(s.rename), "connection lost")
		s.wantName("Grace")
	})
}

func TestCommitThatWasNotRunRollsBack(t *testing.T) {
	withService(t, func(s *service) {
		tx := s.db.Begin()
		s.check(errors.Join(s.rename(tx), gormchange.Invalidate(tx, cluster.Target{})))
		if err := tx.Commit().Error; !errors.Is(err, cluster.ErrCommitNotRun) {
			s.Errorf("got %v, want ErrCommitNotRun", err)
		}
		s.wantName("Ada")
	})
}

func TestEndedTransactionAcceptsNothing(t *testing.T) {
	for name, end := range map[string]func(*gorm.DB) *gorm.DB{"Grace": (*gorm.DB).Commit, "Ada": (*gorm.DB).Rollback} {
		withService(t, func(s *service) {
			tx := s.db.Begin()
			s.check(errors.Join(s.rename(tx), end(tx).Error))
			for _, err := range []error{s.invalidate(tx), tx.Commit().Error} {
				if !errors.Is(err, sql.ErrTxDone) {
					s.Errorf("got %v, want ErrTxDone", err)
				}
			}
			s.wantCached(name)
		})
	}
}

func TestInvalidateNamesWhyItCannotWork(t *testing.T) {
	withService(t, func(s *service) {
		s.wantError(s.invalidate(nil), "outside a transaction")
		s.wantError(s.invalidate(s.db), "outside a transaction")
		s.wantError(gormchange.Invalidate(s.db), "outside a transaction")
		s.wantError(s.open().Transaction(s.rename), "without Use")
		s.wantError(s.db.Connection(func(conn *gorm.DB) error { return conn.Transaction(s.rename) }), "inside db.Connection")

		canceled, cancel := context.WithCancel(s.Context())
		cancel()
		failed := s.db.WithContext(canceled).Begin()
		for _, err := range []error{s.invalidate(failed), failed.Rollback().Error} {
			if !errors.Is(err, context.Canceled) {
				s.Errorf("after a failed Begin, got %v, want its error", err)
			}
		}
		if name := s.users.name.Load(); name != "Ada" {
			s.Errorf("the database has %q", name)
		}
	})
}

func TestUseNamesWhyItCannotWork(t *testing.T) {
	withService(t, func(s *service) {
		other := s.open()
		s.wantError(gormchange.Use(nil, s.node), "nil")
		s.wantError(gormchange.Use(other, nil), "nil")
		s.wantError(gormchange.Use(s.db, s.node), "already")
		s.wantError(other.Transaction(func(tx *gorm.DB) error { return gormchange.Use(tx, s.node) }), "got a transaction")
		other.ConnPool = struct{ gorm.ConnPool }{other.ConnPool}
		s.wantError(gormchange.Use(other, s.node), "needs a *sql.DB")
	})
}
