package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

const watchEvery = time.Second

// runStatus is "peercache status". It prints what the web page of a node shows, as text.
func (prog Program) runStatus(ctx context.Context, args []string, env func(string) string, stdout, stderr io.Writer) int {
	fs := prog.nodeFlags("status", "Prints the dashboard of a node or an application as text. It succeeds whatever that says: for a health check, use \""+prog.String()+" health\".", stdout)
	watch := fs.Bool("watch", false, "print it again every second")
	tokenFile := fs.String(tokenFlag, "", "file with the node's token; also "+tokenVariable+"_FILE (or set "+tokenVariable+" to the token)")
	if status, ok := fs.parse(args, env, stderr); !ok {
		return status
	}
	cfg := config{token: env(tokenVariable)}
	if err := fileName(&cfg.tokenFile)(*tokenFile); err != nil {
		return fs.fail(stderr, fmt.Errorf("-%s: %w", tokenFlag, err))
	}
	token, err := cfg.readToken()
	if err != nil {
		return fs.fail(stderr, err)
	}
	for {
		text, err := readStatus(ctx, fs.at, token)
		switch {
		case !*watch && err != nil:
			return fs.fail(stderr, err)
		case !*watch:
			fmt.Fprint(stdout, tame(text))
			return exitOK
		case ctx.Err() != nil:
			return exitOK
		case err != nil:
			text = err.Error() + "\n"
		}
		// From the top of the screen, each line over the old one, and nothing below.
		fmt.Fprint(stdout, "\x1b[H"+strings.ReplaceAll(tame(text), "\n", "\x1b[K\n")+"\x1b[J")
		select {
		case <-time.After(watchEvery):
		case <-ctx.Done():
			return exitOK
		}
	}
}

// readStatus gets the text from a node.
func readStatus(ctx context.Context, at, token string) (string, error) {
	code, body, err := fetch(ctx, http.DefaultClient, at, "/status", token)
	if err != nil || code == http.StatusOK {
		return string(body), err
	}
	var said problem
	_ = json.Unmarshal(body, &said) // what is no JSON leaves it empty
	if code == http.StatusServiceUnavailable && strings.HasPrefix(said.Message, startingMessage(nil)) {
		return "", errors.New("the node is starting, and has no status yet: ask again in a few seconds")
	}
	return "", fmt.Errorf("%s answered %d %s: %.200s", at, code, http.StatusText(code), body)
}
