package main

import (
	"context"
	"database/sql"
	"errors"

	_ "github.com/ncruces/go-sqlite3/driver"
	"golang.org/x/crypto/bcrypt"

	"github.com/peercache/peercache/cluster"
)

// user is what the pages show. The hash of the password is not cached.
type user struct{ Name, Town string }

// newUsers returns the users, which are read from the database only if no replica has them.
func newUsers(node *cluster.Node, db *sql.DB) (*cluster.Cache[user], error) {
	return cluster.NewLoadingCache(node, "users", cluster.Options[user]{
		Load: func(ctx context.Context, login string) (u user, err error) {
			err = db.QueryRowContext(ctx, "SELECT name, town FROM users WHERE login = ?", login).Scan(&u.Name, &u.Town)
			return u, err
		},
	})
}

// changeUser changes the database. From that moment no replica shows the old user, even if this one crashes.
func (s *shop) changeUser(ctx context.Context, login string, u user) error {
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if _, err := tx.ExecContext(ctx, "UPDATE users SET name = ?, town = ? WHERE login = ?", u.Name, u.Town, login); err != nil {
		return err
	}
	// Only the commit is inside, because a statement that waits for a lock may take effect after ChangeTimeout.
	return s.users.Change(ctx, func(context.Context) error { return tx.Commit() }, login)
}

// nobody is the hash of a password that nobody has.
var nobody = []byte("$2a$10$4TD03dOnKiehzoL6VlPoRuY8Cyy65cMjhe6/jQyA0hxJM8sILP5C2")

// passwordIs reports whether a user has this password. For an unknown user that takes as long, so that
// nobody learns who has an account.
func (s *shop) passwordIs(ctx context.Context, login, password string) (bool, error) {
	hash := nobody
	err := s.db.QueryRowContext(ctx, "SELECT hash FROM users WHERE login = ?", login).Scan(&hash)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return false, err
	}
	return bcrypt.CompareHashAndPassword(hash, []byte(password)) == nil, nil
}

func openDatabase(file string) (*sql.DB, error) {
	return sql.Open("sqlite3", "file:"+file)
}

// createUsers makes a database with one user.
func createUsers(ctx context.Context, file string) error {
	db, err := openDatabase(file)
	if err != nil {
		return err
	}
	defer db.Close()
	hash, err := bcrypt.GenerateFromPassword([]byte("lovelace"), bcrypt.DefaultCost)
	if err != nil {
		return err
	}
	_, err = db.ExecContext(ctx, "CREATE TABLE users (login TEXT PRIMARY KEY, hash BLOB, name TEXT, town TEXT)")
	if err == nil {
		_, err = db.ExecContext(ctx, "INSERT INTO users VALUES ('ada', ?, 'Ada Lovelace', 'London')", hash)
	}
	return err
}
