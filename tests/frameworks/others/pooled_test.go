//go:build nightly

package others

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	beego "github.com/beego/beego/v2/server/web/context"
	hertz "github.com/cloudwego/hertz/pkg/app"
	iris "github.com/kataras/iris/v12/context"
	"github.com/labstack/echo/v5"

	"github.com/peercache/peercache/internal/base/requestctx"
)

func TestPooledContextsAreNotKept(t *testing.T) {
	type key struct{}
	asValue := func(request any) context.Context { return context.WithValue(t.Context(), key{}, request) }
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil)
	ofIris := iris.NewContext(nil)
	ofIris.ResetRequest(r)
	type controller struct{ Ctx *beego.Context } // like Beego's own
	for name, ctx := range map[string]context.Context{
		"Beego":              asValue(beego.NewContext()),
		"Beego's controller": asValue(&struct{ controller }{}),
		"Echo 5":             asValue(echo.New().NewContext(r, w)),
		"Hertz":              asValue(hertz.NewContext(0)),
		"Iris":               ofIris,
		"Iris as a value":    asValue(ofIris),
	} {
		if _, kept := requestctx.Keep(ctx); kept || !requestctx.Recycled(ctx) {
			t.Errorf("%s does not count as recycled", name)
		}
	}
}
