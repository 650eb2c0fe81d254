// Package gormchange tries package gormchange and its example's callbacks on real databases, with three replicas.
package gormchange

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/examples/gormcallbacks"
	"github.com/peercache/peercache/gormchange"
	"github.com/peercache/peercache/local"
)

type (
	Product = gormcallbacks.Product
	Review  = gormcallbacks.Review
)

// The rows 1 to 3 exist at the start of each write, and 4 is missing.
var ids = []int64{1, 2, 3, 4}

const missing = "missing"

// database is a real database without our tables.
type database struct {
	dialector func() gorm.Dialector
	restartID string // the statement after which a new product gets the ID 4
}

// shop is a database and three replicas in front of it. The first replica writes.
type shop struct {
	database
	plain    *gorm.DB // without Use
	replicas []*replica
}

type replica struct {
	node     *cluster.Node
	products *local.Cache[int64, Product]
	texts    *cluster.Cache[string] // a shared cache of the same rows, which only invalidate keeps fresh
	loads    [5]atomic.Int64        // of products, by ID
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func (d database) open(t *testing.T, config gorm.Config) *gorm.DB {
	config.Logger = logger.Discard
	db, err := gorm.Open(d.dialector(), &config)
	check(t, err)
	pool, err := db.DB()
	check(t, err)
	pool.SetMaxIdleConns(8)
	t.Cleanup(func() { _ = pool.Close() })
	return db
}

func newShop(t *testing.T, d database) *shop {
	s := &shop{database: d, plain: d.open(t, gorm.Config{})}
	for _, node := range clustertest.Start(t, 3) {
		r := &replica{node: node}
		var productsErr, textsErr error
		r.products, productsErr = local.New(node, "products", local.Options[int64, Product]{
			Load: func(ctx context.Context, id int64) (Product, error) {
				r.loads[id].Add(1)
				return loadProduct(ctx, s.plain, id)
			},
		})
		r.texts, textsErr = cluster.NewLoadingCache(node, "texts", cluster.Options[string]{Load: s.queryText})
		check(t, errors.Join(productsErr, textsErr))
		s.replicas = append(s.replicas, r)
	}
	check(t, s.writer(t, gorm.Config{}).AutoMigrate(&Product{}, &Review{}))
	return s
}

func loadProduct(ctx context.Context, db *gorm.DB, id int64) (p Product, err error) {
	err = db.WithContext(ctx).Preload("Reviews").First(&p, id).Error
	if errors.Is(err, gorm.ErrRecordNotFound) {
		return p, cluster.ErrNotFound
	}
	return p, err
}

// writer returns a new handle of the first replica.
func (s *shop) writer(t *testing.T, config gorm.Config) *gorm.DB {
	db := s.open(t, config)
	check(t, gormchange.Use(db, s.replicas[0].node))
	return db
}

// invalidate names a row in both caches.
func (s *shop) invalidate(tx *gorm.DB, id int64) error {
	r := s.replicas[0]
	return gormchange.Invalidate(tx, r.products.ForKeys(id), r.texts.ForKeys(strconv.FormatInt(id, 10)))
}

// setPrice invalidates in the middle of its transaction, and then lets all replicas read the old row.
func (s *shop) setPrice(tx *gorm.DB, id int64) error {
	if err := tx.Model(&Product{ID: id}).Update("price", 99).Error; err != nil {
		return err
	}
	err := s.invalidate(tx, id)
	s.readAll()
	return err
}

// queryText describes a row as the database has it now, with one statement.
func (s *shop) queryText(ctx context.Context, id string) (string, error) {
	const query = "SELECT name, price, (SELECT coalesce(sum(stars), 0) FROM reviews WHERE product_id = products.id) FROM products WHERE id = "
	var p Product
	var stars int
	err := s.plain.ConnPool.QueryRowContext(ctx, query+id).Scan(&p.Name, &p.Price, &stars)
	if errors.Is(err, sql.ErrNoRows) {
		return missing, nil
	}
	p.Reviews = []Review{{Stars: stars}}
	return textOf(p, err)
}

func textOf(p Product, err error) (string, error) {
	if cluster.IsMiss(err) {
		return missing, nil
	}
	stars := 0
	for _, r := range p.Reviews {
		stars += r.Stars
	}
	return fmt.Sprint(p.Name, " ", p.Price, " ", stars), err
}

// rows describes the whole table.
func (s *shop) rows(t *testing.T) (all []string) {
	for _, id := range ids {
		text, err := s.queryText(t.Context(), strconv.FormatInt(id, 10))
		check(t, err)
		all = append(all, text)
	}
	return all
}

// reset restores the first rows, and caches them everywhere.
func (s *shop) reset(t *testing.T) {
	for _, statement := range []string{
		"DELETE FROM reviews",
		"DELETE FROM products",
		"INSERT INTO products (id, name, price) VALUES (1, 'Assam', 10), (2, 'Ceylon', 20), (3, 'Sencha', 30)",
		"INSERT INTO reviews (id, product_id, stars) VALUES (-1, 1, 1)",
		s.restartID,
	} {
		check(t, s.plain.Exec(statement).Error)
	}
	check(t, errors.Join(s.replicas[0].products.Clear(t.Context()), s.replicas[0].texts.Delete(t.Context(), "1", "2", "3", "4")))
	s.readAll()
}

func (s *shop) readAll() {
	for _, r := range s.replicas {
		for _, id := range ids {
			_, _ = r.products.Get(context.Background(), id)
			_, _ = r.texts.Get(context.Background(), strconv.FormatInt(id, 10))
		}
	}
}

// caches says which caches a write must keep fresh.
type caches int

const (
	onlyLocal caches = iota
	localAndShared
)

// compare reads each row from a replica's caches between two queries. If those agree, the caches must agree with them.
func (s *shop) compare(t *testing.T, r *replica, which caches) {
	ctx := t.Context()
	for _, id := range ids {
		key := strconv.FormatInt(id, 10)
		before, beforeErr := s.queryText(ctx, key)
		inLocal, localErr := textOf(r.products.Get(ctx, id))
		inShared, sharedErr := r.texts.Get(ctx, key)
		after, afterErr := s.queryText(ctx, key)
		if err := errors.Join(beforeErr, localErr, sharedErr, afterErr); err != nil {
			t.Error(err)
		} else if before == after && (inLocal != before || which == localAndShared && inShared != before) {
			t.Errorf("row %d is %q, but %s has %q locally, and %q shared", id, before, r.node.Name(), inLocal, inShared)
		}
	}
}

// race resets the rows, and runs write while each replica compares its caches with the database, and once more afterwards.
func (s *shop) race(t *testing.T, which caches, write func() error) (hasChanged bool, err error) {
	s.reset(t)
	before := fmt.Sprint(s.rows(t))
	var isWritten atomic.Bool
	var readers sync.WaitGroup
	for _, r := range s.replicas {
		readers.Go(func() {
			for !isWritten.Load() && !t.Failed() {
				s.compare(t, r, which)
			}
			s.compare(t, r, which)
		})
	}
	err = write()
	isWritten.Store(true)
	readers.Wait()
	return fmt.Sprint(s.rows(t)) != before, err
}

// wantWritten races a write that must succeed.
func (s *shop) wantWritten(t *testing.T, which caches, write func() error) {
	t.Helper()
	if hasChanged, err := s.race(t, which, write); err != nil || !hasChanged {
		t.Errorf("the write returns %v, and has changed a row: %v", err, hasChanged)
	}
}

// wantRefused races a write that must fail and change nothing, and returns its error.
func (s *shop) wantRefused(t *testing.T, write func() error) error {
	t.Helper()
	hasChanged, err := s.race(t, localAndShared, write)
	if err == nil || hasChanged {
		t.Errorf("the write returns %v, and has changed a row: %v", err, hasChanged)
	}
	return err
}
