// Package gormcallbacks invalidates a cache of products after each Create, Save, Update and Delete of GORM.
//
// The callbacks do not see what raw SQL, an alias in Table, a trigger or a cascade changes. Put such a write into a
// transaction with gormchange.Invalidate.
package gormcallbacks

import (
	"errors"
	"reflect"
	"slices"
	"strings"

	"gorm.io/gorm"

	"github.com/peercache/peercache/gormchange"
	"github.com/peercache/peercache/local"
)

// Product is cached with its reviews.
type Product struct {
	ID      int64
	Name    string `gorm:"unique"`
	Price   int
	Reviews []Review
}

// Review belongs to a product.
type Review struct {
	ID, ProductID int64
	Stars         int
}

// Register adds the callbacks. Call gormchange.Use first.
func Register(db *gorm.DB, products *local.Cache[int64, Product]) error {
	// These run before the statement, so a write that cannot invalidate fails before it changes anything.
	beforeCreate := func(tx *gorm.DB) error {
		if _, ok := onlyProduct(tx); ok {
			return gormchange.Invalidate(tx) // afterCreate has the ID
		}
		return gormchange.Invalidate(tx, products.ForAll())
	}
	beforeChange := func(tx *gorm.DB) error {
		if p, ok := onlyProduct(tx); ok && p.ID != 0 && !maySetID(tx.Statement) {
			return gormchange.Invalidate(tx, products.ForKeys(p.ID))
		}
		return gormchange.Invalidate(tx, products.ForAll())
	}
	afterCreate := func(tx *gorm.DB) error {
		if p, ok := productOf(tx); ok {
			return gormchange.Invalidate(tx, products.ForKeys(p.ID)) // the cache remembers missing rows
		}
		return nil
	}
	const name = "products:invalidate"
	return errors.Join(
		db.Callback().Create().Before("gorm:create").Register(name, forOurTables(beforeCreate)),
		db.Callback().Create().Before("gorm:after_create").Register(name+"_new", forOurTables(afterCreate)),
		db.Callback().Update().Before("gorm:update").Register(name, forOurTables(beforeChange)),
		db.Callback().Delete().Before("gorm:delete").Register(name, forOurTables(beforeChange)),
	)
}

// ourTables must list every table that the cache's loader reads. With many2many, that includes the join table, because a
// change of the association may write nothing else.
var ourTables = []string{"products", "reviews"}

// forOurTables returns a callback that runs f for each write to one of ourTables.
func forOurTables(f func(*gorm.DB) error) func(*gorm.DB) {
	return func(tx *gorm.DB) {
		if tx.Error == nil && !tx.DryRun && slices.Contains(ourTables, tx.Statement.Table) {
			tx.AddError(f(tx))
		}
	}
}

// onlyProduct returns the product of a statement that can change no other row. A clause such as WHERE or ON CONFLICT may
// select others. Call it before the statement, because GORM then adds its own clauses.
func onlyProduct(tx *gorm.DB) (Product, bool) {
	p, ok := productOf(tx)
	return p, ok && len(tx.Statement.Clauses) == 0
}

// maySetID reports whether an update may give its row another ID.
func maySetID(s *gorm.Statement) bool {
	columns, _ := reflect.TypeAssert[map[string]any](reflect.Indirect(reflect.ValueOf(s.Dest)))
	for name := range columns { // Changed overlooks a pointer to a map, and a spelling such as "Id"
		if strings.EqualFold(name, "id") {
			return true
		}
	}
	return s.Changed("ID")
}

// productOf returns false for a batch, a map and a row of another table.
func productOf(tx *gorm.DB) (Product, bool) {
	if !tx.Statement.ReflectValue.IsValid() {
		return Product{}, false
	}
	return reflect.TypeAssert[Product](tx.Statement.ReflectValue)
}
