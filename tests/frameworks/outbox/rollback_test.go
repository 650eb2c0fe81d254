//go:build unix

package outbox_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	gormpostgres "gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

// Change knows these errors by a text or a field, which a new version of GORM or of the driver may change.
func TestRollbacksOfOtherLibraries(t *testing.T) {
	db := startDatabase(t)
	db.run(fillShop + `; ALTER TABLE products ADD CHECK (price >= 0)`)
	failures := []error{&mysql.MySQLError{Number: 1213, SQLState: [5]byte([]byte("40001"))}}
	for _, name := range []string{driver, "pgx"} {
		orm, err := gorm.Open(gormpostgres.New(gormpostgres.Config{Conn: db.with(name, "").DB}), &gorm.Config{TranslateError: true, Logger: logger.Discard})
		must(t, err)
		for change, want := range map[string]error{
			"id = 0": gorm.ErrDuplicatedKey, "category = 9": gorm.ErrForeignKeyViolated, "price = -1": gorm.ErrCheckConstraintViolated,
		} {
			err := orm.Exec(`UPDATE products SET ` + change).Error
			if !errors.Is(err, want) {
				t.Fatalf("got %v, want %v", err, want)
			}
			failures = append(failures, err)
		}
	}
	cache, err := cluster.NewCache(clustertest.Start(t, 1)[0], "rows", cluster.Options[string]{ChangeTimeout: time.Minute, Load: loader(db.DB, rowQuery), LoadContext: noValues})
	must(t, err)
	for _, failure := range failures {
		_ = cache.Change(t.Context(), func(context.Context) error { return failure }, "1") // it returns the failure
		loads := cache.Stats().Loads
		for range 2 {
			_, err := cache.Get(t.Context(), "1")
			must(t, err)
		}
		if got := cache.Stats().Loads - loads; got != 1 {
			t.Fatalf("after %v, two reads ran %d queries", failure, got)
		}
	}
}
