package outbox

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
)

// settingsSQL sets the planner's options and the timeouts for one transaction. The table of records is empty at one moment
// and huge at the next, so its statistics mislead the planner. The timeouts make the server end a transaction that the
// follower has abandoned, even while the follower's process is paused.
const settingsSQL = `SET LOCAL jit = off; SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off;
	SET LOCAL statement_timeout = '5s'; SET LOCAL idle_in_transaction_session_timeout = '5s';`

// read runs a query that returns the JSON of result, or NULL. Like write, it sets its own isolation level:
// a serializable transaction would make the server abort those of the application.
func (p *postgres) read(ctx context.Context, what string, result any, query string, args ...any) error {
	return p.readWith(ctx, "", what, result, query, args...)
}

// readWith is read with further settings.
func (p *postgres) readWith(ctx context.Context, settings, what string, result any, query string, args ...any) error {
	query = strings.ReplaceAll(query, "{schema}", p.config.quotedSchema())
	var answer []byte
	err := p.awaitDriver(ctx, func(ctx context.Context) error {
		tx, err := p.db.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelReadCommitted})
		if err != nil {
			return err
		}
		defer tx.Rollback()
		if _, err := tx.ExecContext(ctx, settingsSQL+settings); err != nil {
			return err
		}
		if err := tx.QueryRowContext(ctx, query, args...).Scan(&answer); err != nil {
			return err
		}
		return tx.Commit()
	})
	if err == nil && answer != nil {
		err = json.Unmarshal(answer, result)
	}
	return wrap(what, err)
}

// readQuickly is read for a cheap query. It saves the transaction's three round trips, unless the database's default is serializable.
func (p *postgres) readQuickly(ctx context.Context, what string, result any, query string, args ...any) error {
	guarded := `SELECT CASE current_setting('transaction_isolation') WHEN 'serializable' THEN '"serializable"' ELSE (` + query + `) END`
	guarded = strings.ReplaceAll(guarded, "{schema}", p.config.quotedSchema())
	var answer []byte
	err := p.awaitDriver(ctx, func(ctx context.Context) error {
		return p.db.QueryRowContext(ctx, guarded, args...).Scan(&answer)
	})
	if err != nil || answer == nil {
		return wrap(what, err)
	}
	if string(answer) == `"serializable"` {
		return p.read(ctx, what, result, query, args...)
	}
	return wrap(what, json.Unmarshal(answer, result))
}

// write sends a whole transaction in one message, so that the server never holds a lock while it waits for the follower.
// Such a message can have no parameters, so the arguments become quoted literals.
func (p *postgres) write(ctx context.Context, what, statement string, args ...any) error {
	pairs := []string{"{schema}", p.config.quotedSchema()}
	for i, arg := range args {
		pairs = append(pairs, "$"+strconv.Itoa(i+1), quoteText(fmt.Sprint(arg)))
	}
	script := "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; " + settingsSQL + strings.NewReplacer(pairs...).Replace(statement)
	err := p.awaitDriver(ctx, func(ctx context.Context) error {
		_, err := p.db.ExecContext(ctx, script)
		return err
	})
	return wrap(what, err)
}

func wrap(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("outbox: %s: %w", what, err)
}

// awaitDriver returns when ctx ends or after stepTimeout, even if the call does not. After a failover, lib/pq waits for the
// old host until TCP gives up, and the next statement must not wait for that.
func (p *postgres) awaitDriver(ctx context.Context, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	select {
	case p.running <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	done := make(chan error, 1)
	go func() { // ends with the call
		done <- call(ctx)
		<-p.running
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
