package gormchange

import (
	"errors"
	"testing"

	"gorm.io/gorm"
	"gorm.io/gorm/clause"

	"github.com/peercache/peercache/examples/gormcallbacks"
)

// writesOfOneRow leave the third row cached.
var writesOfOneRow = map[string]func(*gorm.DB) error{
	"Save":                 func(db *gorm.DB) error { return db.Save(&Product{ID: 2, Name: "Mate"}).Error },
	"Create with a new ID": func(db *gorm.DB) error { return db.Create(&Product{Name: "Mate"}).Error },
	"Update":               func(db *gorm.DB) error { return db.Model(&Product{ID: 1}).Update("price", 5).Error },
	"UpdateColumn":         func(db *gorm.DB) error { return db.Model(&Product{ID: 1}).UpdateColumn("price", 5).Error },
	"Delete":               func(db *gorm.DB) error { return db.Delete(&Product{ID: 2}).Error },
	"in a transaction": func(db *gorm.DB) error {
		return db.Transaction(func(tx *gorm.DB) error {
			return errors.Join(tx.Updates(&Product{ID: 1, Price: 5}).Error, tx.Delete(&Product{ID: 2}).Error)
		})
	},
}

// otherWrites may change rows that their model does not name.
var otherWrites = map[string]func(*gorm.DB) error{
	"Save of a new row with an ID": func(db *gorm.DB) error { return db.Save(&Product{ID: 4, Name: "Mate"}).Error },
	"a batch":                      func(db *gorm.DB) error { return db.Create([]Product{{Name: "Mate"}, {Name: "Chai"}}).Error },
	"batches": func(db *gorm.DB) error {
		return db.CreateInBatches([]*Product{{Name: "Mate"}, {Name: "Chai"}}, 1).Error
	},
	"Save of a batch": func(db *gorm.DB) error { return db.Save([]Product{{ID: 1, Name: "Mate"}, {ID: 2, Name: "Chai"}}).Error },
	"Create from a map": func(db *gorm.DB) error {
		return db.Model(&Product{ID: 1}).Create(map[string]any{"name": "Mate", "price": 5}).Error
	},
	"an upsert that meets another row": func(db *gorm.DB) error {
		upsert := clause.OnConflict{Columns: []clause.Column{{Name: "name"}}, DoUpdates: clause.AssignmentColumns([]string{"id", "price"})}
		return db.Clauses(upsert).Create(&Product{ID: 4, Name: "Ceylon", Price: 5}).Error
	},
	"Where and Updates": func(db *gorm.DB) error { return db.Where("price > 10").Updates(Product{Price: 5}).Error },
	"a model and Or": func(db *gorm.DB) error {
		return db.Model(&Product{ID: 1}).Where("price = 20").Or("price = 10").Update("price", 5).Error
	},
	"a scope": func(db *gorm.DB) error {
		cheap := func(db *gorm.DB) *gorm.DB { return db.Where("price = 20").Or("price = 10") }
		return db.Model(&Product{ID: 1}).Scopes(cheap).Update("price", 5).Error
	},
	"all rows": func(db *gorm.DB) error {
		return db.Session(&gorm.Session{AllowGlobalUpdate: true}).Model(&Product{}).Update("price", 5).Error
	},
	"another ID":        func(db *gorm.DB) error { return db.Model(&Product{ID: 2}).Updates(Product{ID: 4}).Error },
	"a computed ID":     func(db *gorm.DB) error { return db.Model(&Product{ID: 2}).Update("id", gorm.Expr("id + 2")).Error },
	"Delete by ID":      func(db *gorm.DB) error { return db.Delete(&Product{}, 2).Error },
	"only a table":      func(db *gorm.DB) error { return db.Table("products").Where("id = 2").Delete(nil).Error },
	"an associated row": func(db *gorm.DB) error { return db.Model(&Review{ID: -1}).Update("product_id", 2).Error },
	"an ID in a pointer to a map": func(db *gorm.DB) error {
		return db.Model(&Product{ID: 2}).Updates(&map[string]any{"id": 4}).Error
	},
	"an ID in another spelling": func(db *gorm.DB) error { return db.Model(&Product{ID: 2}).Update("Id", 4).Error },
	"Save with an association": func(db *gorm.DB) error {
		return db.Save(&Product{ID: 2, Name: "Mate", Reviews: []Review{{ID: -1}}}).Error // takes it from the first product
	},
	"Append": func(db *gorm.DB) error {
		return db.Model(&Product{ID: 2}).Association("Reviews").Append(&Review{Stars: 5})
	},
	"Clear": func(db *gorm.DB) error { return db.Model(&Product{ID: 1}).Association("Reviews").Clear() },
	"the generic API": func(db *gorm.DB) error {
		_, err := gorm.G[Product](db).Where("id = ?", 2).Update(db.Statement.Context, "price", 5)
		return err
	},
}

func (s *shop) testCallbacks(t *testing.T, db *gorm.DB) {
	check(t, gormcallbacks.Register(db, s.replicas[0].products))
	const commit = "gorm:commit_or_rollback_transaction"
	readOldRows := func(*gorm.DB) { s.readAll() }
	check(t, errors.Join(
		db.Callback().Create().Before(commit).Register("read", readOldRows),
		db.Callback().Update().Before(commit).Register("read", readOldRows),
		db.Callback().Delete().Before(commit).Register("read", readOldRows),
	))
	for name, write := range otherWrites {
		t.Run(name, func(t *testing.T) { s.wantWritten(t, onlyLocal, func() error { return write(db) }) })
	}
	for name, write := range writesOfOneRow {
		t.Run(name, func(t *testing.T) {
			loads := &s.replicas[0].loads[3]
			for range 3 { // a replica also queries if a busy machine lets its lease run out
				var before int64
				s.wantWritten(t, onlyLocal, func() error {
					before = loads.Load()
					return write(db)
				})
				if loads.Load() == before {
					return
				}
			}
			t.Error("the write invalidates another row")
		})
	}
}

func (s *shop) testWithoutDefaultTransaction(t *testing.T) {
	db := s.writer(t, gorm.Config{SkipDefaultTransaction: true})
	check(t, gormcallbacks.Register(db, s.replicas[0].products))
	for _, name := range []string{"Save", "Create with a new ID", "Delete"} {
		write := writesOfOneRow[name]
		wantError(t, s.wantRefused(t, func() error { return write(db) }), "SkipDefaultTransaction")
		s.wantWritten(t, onlyLocal, func() error { return db.Transaction(write) })
	}
}
