package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

// These figures of the Vendure shop are per request.
const (
	shopCPUFigure        = "cpu_ms"
	shopLookupsFigure    = "session_lookups"
	shopStatementsFigure = "session_statements"
)

// shopTurn is a Turn of clients/vendure/e2e/bench.
type shopTurn struct {
	Product                           string
	Requests, CPUMs, Lookups, Queries float64
}

// vendure installs the shop of the plugin's end-to-end tests, and has it measure itself. One buyer at a time browses, logs in,
// pays and logs out, on three servers without password hashing. The rival is Vendure's RedisCachePlugin. Lookups are the
// queries that a session cache can save.
func vendure(ctx context.Context, r *Run) error {
	dir, err := os.MkdirTemp("", "vendure")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if err := os.Chmod(dir, 0o711); err != nil { // PostgreSQL may run as another user
		return err
	}
	install := exec.CommandContext(ctx, "../clients/vendure/e2e/install.sh", dir)
	install.Stdout, install.Stderr = os.Stderr, os.Stderr
	if err := install.Run(); err != nil {
		return fmt.Errorf("installing the shop: %w", err)
	}

	warmUp := 12 * r.Time // V8 compiles for thousands of requests
	shop := exec.CommandContext(ctx, "node", filepath.Join(dir, "shop/dist/bench/main.js"),
		fmt.Sprint(r.Rounds), fmt.Sprint(r.Time.Milliseconds()), fmt.Sprint(warmUp.Milliseconds()))
	shop.Env = append(os.Environ(), "TMPDIR="+dir, "NODE_ENV=production")
	shop.Stderr = os.Stderr
	out, err := shop.Output()
	if err != nil {
		return fmt.Errorf("running the shop: %w", err)
	}
	var turns []shopTurn
	if err := json.Unmarshal(out, &turns); err != nil {
		return fmt.Errorf("reading the shop's figures: %w", err)
	}
	r.Add(shopRow(product.Peercache, turns), shopRow(product.Redis, turns))
	return nil
}

func shopRow(name string, turns []shopTurn) report.Row {
	row := report.Row{Product: name}
	for _, turn := range turns {
		if turn.Product == name {
			row.Record(shopCPUFigure, turn.CPUMs/turn.Requests)
			row.Record(shopLookupsFigure, turn.Lookups/turn.Requests)
			row.Record(shopStatementsFigure, turn.Queries/turn.Requests)
		}
	}
	return row
}
