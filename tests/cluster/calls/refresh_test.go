package calls

import (
	"context"
	"sync/atomic"
)

// recycledContext is recognized as Gin's, but cannot be copied. So it is treated as Fiber's is.
type recycledContext struct {
	context.Context
	tenant atomic.Value
}

type tenantKey struct{}

func requestOf(tenant string) *recycledContext {
	c := &recycledContext{Context: context.Background()}
	c.tenant.Store(tenant)
	return c
}

func (c *recycledContext) Value(key any) any {
	switch key {
	case "_gin-gonic/gin/contextkey":
		return c
	case tenantKey{}:
		return c.tenant.Load()
	}
	return nil
}
