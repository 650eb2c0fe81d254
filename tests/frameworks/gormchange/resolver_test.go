package gormchange

import (
	"context"
	"errors"
	"testing"
	"time"

	"gorm.io/gorm"
	"gorm.io/plugin/dbresolver"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/examples/gormcallbacks"
	"github.com/peercache/peercache/gormchange"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/postgres"
)

func TestDBResolver(t *testing.T) {
	address := postgres.Start(t)
	s := newShop(t, inPostgreSQL(address))
	s.reset(t)
	standby := inPostgreSQL(postgres.StartStandby(t, address, time.Hour)) // it keeps the first rows
	writer := s.replicas[0]
	first := func(tx *gorm.DB) error { return s.setPrice(tx, 1) }
	resolving := func(t *testing.T, config gorm.Config, sources ...gorm.Dialector) *gorm.DB {
		db := s.writer(t, config)
		resolver := dbresolver.Register(dbresolver.Config{Sources: sources, Replicas: []gorm.Dialector{standby.dialector()}})
		check(t, errors.Join(db.Use(resolver), gormcallbacks.Register(db, writer.products)))
		return db
	}

	for name, config := range map[string]gorm.Config{"plain": {}, "prepared": {PrepareStmt: true}} {
		t.Run(name, func(t *testing.T) {
			db := resolving(t, config)
			s.wantWritten(t, onlyLocal, func() error { return writesOfOneRow["Save"](db) })
			s.wantWritten(t, onlyLocal, func() error { return otherWrites["Append"](db) })
			s.wantWritten(t, localAndShared, func() error { return db.Clauses(dbresolver.Write).Transaction(first) })
			s.wantWritten(t, localAndShared, func() error { return db.Transaction(first) })
			wantLoadersOnPrimary(t, writer.node, db, name)
		})
	}
	t.Run("Sources", func(t *testing.T) {
		db := resolving(t, gorm.Config{}, s.dialector())
		wantError(t, s.wantRefused(t, func() error { return writesOfOneRow["Save"](db) }), "dbresolver's Sources")
		wantError(t, s.wantRefused(t, func() error { return db.Clauses(dbresolver.Write).Transaction(first) }), "dbresolver's Sources")
		s.wantWritten(t, localAndShared, func() error { return db.Transaction(first) })
		wantLoadersOnPrimary(t, writer.node, db, "sources")
	})
	t.Run("before Use", func(t *testing.T) {
		db := s.open(t, gorm.Config{})
		check(t, db.Use(dbresolver.Register(dbresolver.Config{})))
		wantError(t, gormchange.Use(db, writer.node), "before you register dbresolver")
	})
}

// wantLoadersOnPrimary needs a first product whose price is 99 on the primary, and 10 on the standby.
func wantLoadersOnPrimary(t *testing.T, node *cluster.Node, db *gorm.DB, name string) {
	for kind, query := range map[string]func(context.Context) (int, error){
		"First": func(ctx context.Context) (int, error) {
			p, err := loadProduct(ctx, db, 1)
			return p.Price, err
		},
		"Raw": func(ctx context.Context) (price int, err error) {
			err = db.WithContext(ctx).Raw("SELECT price FROM products WHERE id = 1").Scan(&price).Error
			return price, err
		},
	} {
		load := func(ctx context.Context, _ string) (int, error) { return query(ctx) }
		inLocal, localErr := local.New(node, name+kind+"Local", local.Options[string, int]{Load: load})
		inShared, sharedErr := cluster.NewLoadingCache(node, name+kind+"Shared", cluster.Options[int]{Load: load})
		check(t, errors.Join(localErr, sharedErr))
		want := func(read string, wanted int) func(int, error) {
			return func(got int, err error) {
				if got != wanted || err != nil {
					t.Errorf("%s in %s: got %d, %v, want %d", kind, read, got, err, wanted)
				}
			}
		}
		ctx := t.Context()
		want("a local Load", 99)(inLocal.Get(ctx, "a"))
		want("a local GetOrLoad", 99)(inLocal.GetOrLoad(ctx, "b", query))
		want("a shared Load", 99)(inShared.Get(ctx, "a"))
		want("a shared GetOrLoad", 99)(inShared.GetOrLoad(ctx, "b", query))
		want("no loader", 10)(query(ctx))
	}
}
