//go:build long

package callback

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/internal/node/requests/failure"
)

func TestQueryDoesNotBeginJustBeforeItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := Limit{Size: 1}
		l.At(0) <- struct{}{}
		time.AfterFunc(9*time.Second, func() { <-l.At(0) })
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if err := l.Do(ctx, nil, func(context.Context) error { return nil }); !errors.Is(err, failure.ErrOverloaded) {
			t.Errorf("got %v", err)
		}
	})
}
