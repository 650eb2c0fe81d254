package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/peercache/peercache/internal/config/settings"
)

// runHealth is "peercache health", for containers without curl. It succeeds if the node is ready.
func (prog Program) runHealth(ctx context.Context, args []string, env func(string) string, stdout, stderr io.Writer) int {
	fs := prog.nodeFlags("health", "Ends with the status 0 if the node is ready, as /readyz says, and otherwise with 1.", stdout)
	if status, ok := fs.parse(args, env, stderr); !ok {
		return status
	}
	if err := checkHealth(ctx, fs.at); err != nil {
		return fs.fail(stderr, err)
	}
	fmt.Fprintln(stdout, "ready")
	return exitOK
}

var errNotReady = errors.New("not ready")

func checkHealth(ctx context.Context, at string) error {
	// The zero Transport uses no proxy, which a container may have for its other requests.
	code, body, err := fetch(ctx, &http.Client{Transport: new(http.Transport)}, at, "/readyz", "")
	if err != nil {
		return err
	}
	var said struct{ Status, Code, Error string }
	switch _ = json.Unmarshal(body, &said); { // a body that is not JSON leaves said empty
	case code == http.StatusOK && said.Status == "ready":
		return nil
	case code == http.StatusServiceUnavailable && said.Code == "not_ready":
		return fmt.Errorf("%w: %s", errNotReady, said.Error)
	}
	return fmt.Errorf("no node is at %s: /readyz was answered with the status %d and another text than a node's", settings.WithoutPassword(at), code)
}
