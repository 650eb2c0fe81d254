package change

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/requests/gate"
)

// A Change runs while its caller holds locks in the database, and its soft locks send readers to the database. So
// this file makes a Change fail quickly in a network partition, and releases the soft locks of a commit that was
// certainly rolled back.

var errNoMemberServes = fmt.Errorf("%w: no member serves this client", failure.ErrUnavailable)

// checkInTouch returns an error if the node has been cut off for longer than a failover takes.
func (x *change) checkInTouch() error {
	failover := x.parts.Members.View().Times.Failover
	switch {
	case x.parts.Follower.HasLackedMembersFor(failover):
		return errNoMemberServes
	case x.parts.Authority.HasLackedQuorumFor(failover):
		return x.parts.Gate.QuorumError()
	}
	return nil
}

// whileInTouch returns a context that is canceled soon after the node has been cut off for longer than a failover.
// Call stop exactly once. It returns the error of checkInTouch if that has caused the cancellation.
func (x *change) whileInTouch(ctx context.Context) (_ context.Context, stop func() error) {
	ctx, cancel := requestctx.WithCancel(ctx)
	result := make(chan error, 1)
	watch := time.AfterFunc(gate.LastRetry, func() { // ends with stop
		defer cancel()
		var err error
		for err == nil && ctx.Err() == nil {
			tasks.Sleep(ctx, gate.LastRetry)
			err = x.checkInTouch()
		}
		result <- err
	})
	return ctx, func() error {
		cancel()
		if watch.Stop() {
			return nil
		}
		return <-result
	}
}

// provesRollback reports whether the database says that a commit will never take effect: after a serialization failure,
// a deadlock or a violated constraint. Of several joined errors, each must say so.
func provesRollback(err error) bool {
	switch e := err.(type) {
	case nil:
		return false
	case interface{ SQLState() string }:
		return isRollbackState(e.SQLState())
	case interface{ Unwrap() []error }:
		for _, part := range e.Unwrap() {
			if !provesRollback(part) {
				return false
			}
		}
		return len(e.Unwrap()) > 0
	}
	if inner := errors.Unwrap(err); inner != nil {
		return provesRollback(inner)
	}
	value := reflect.Indirect(reflect.ValueOf(err))
	if value.Kind() != reflect.Struct {
		return false
	}
	// MySQL's driver has the SQLSTATE in a field instead of a method.
	if field, ok := value.Type().FieldByName("SQLState"); ok && len(field.Index) == 1 {
		state, _ := value.Field(field.Index[0]).Interface().([5]byte)
		return isRollbackState(string(state[:]))
	}
	// GORM's TranslateError replaces or accompanies a constraint violation (SQLSTATE class 23) with an error
	// of one of these texts.
	switch err.Error() {
	case "duplicated key not allowed", "violates foreign key constraint", "violates check constraint":
		return true
	}
	return false
}

func isRollbackState(state string) bool {
	return state == "40001" || state == "40P01" || strings.HasPrefix(state, "23")
}
