package daemon

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

const (
	watchEvery    = time.Second
	statusTimeout = 5 * time.Second
	maxStatus     = 1 << 20 // bytes
)

// runStatus is "demo-node status". It prints what the web page of a node shows, as text.
func (prog Program) runStatus(ctx context.Context, args []string, env func(string) string, stdout, stderr io.Writer) int {
	fs := flag.NewFlagSet(prog.String()+" status", flag.ContinueOnError)
	fs.SetOutput(stderr)
	at := fs.String("http", "127.0.0.1:8080", "host:port of a node, or the address of any dashboard")
	watch := fs.Bool("watch", false, "print it again every second")
	tokenFile := fs.String(tokenFlag, "", "file with the node's token (or set "+tokenVariable+" to the token)")
	switch err := fs.Parse(args); {
	case errors.Is(err, flag.ErrHelp):
		return exitOK
	case err != nil:
		return exitUsage
	case fs.NArg() > 0:
		fmt.Fprintf(stderr, "%s: argument %q is not a flag: -h lists the flags\n", fs.Name(), fs.Arg(0))
		return exitUsage
	}
	token, err := config{tokenFile: *tokenFile, token: env(tokenVariable)}.readToken()
	if err != nil {
		fmt.Fprintf(stderr, "%s: %v\n", fs.Name(), err)
		return exitFailed
	}
	for {
		text, err := readStatus(ctx, *at, token)
		switch {
		case !*watch && err != nil:
			fmt.Fprintf(stderr, "%s: %v\n", fs.Name(), err)
			return exitFailed
		case !*watch:
			fmt.Fprint(stdout, text)
			return exitOK
		case ctx.Err() != nil:
			return exitOK
		case err != nil:
			text = err.Error() + "\n"
		}
		// From the top of the screen, each line over the old one, and nothing below.
		fmt.Fprint(stdout, "\x1b[H"+strings.ReplaceAll(text, "\n", "\x1b[K\n")+"\x1b[J")
		select {
		case <-time.After(watchEvery):
		case <-ctx.Done():
			return exitOK
		}
	}
}

// readStatus gets the text from a node.
func readStatus(ctx context.Context, at, token string) (string, error) {
	if !strings.Contains(at, "://") {
		at = "http://" + at
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(at, "/")+"/status", nil)
	if err != nil {
		return "", err
	}
	req.Close = true
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(io.LimitReader(res.Body, maxStatus+1))
	if len(b) > maxStatus {
		return "", fmt.Errorf("the answer of %s is over the limit of %d bytes", at, maxStatus)
	}
	if err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s answered %s: %.200s", at, res.Status, b)
	}
	return string(b), err
}
