package others

import (
	"context"
	"strconv"
	"sync"
	"testing"

	"github.com/gin-gonic/gin"

	"github.com/peercache/peercache/internal/base/requestctx"
)

// Copy of Gin 1.9.1 reads the keys without their lock. Beside a Set, that ends the process.
func TestOldGinIsNotCopied(t *testing.T) {
	type key struct{}
	c := new(gin.Context)
	c.Set("tenant", "ann")
	var setting sync.WaitGroup
	defer setting.Wait()
	setting.Go(func() {
		for i := range 100_000 {
			c.Set(strconv.Itoa(i%100), i)
		}
	})
	copies := 0
	for range 10_000 {
		for _, ctx := range []context.Context{c, context.WithValue(t.Context(), key{}, c)} {
			if _, ok := requestctx.Keep(ctx); ok {
				copies++
			}
		}
	}
	if copies > 0 {
		t.Errorf("the context was kept %d times", copies)
	}
}
