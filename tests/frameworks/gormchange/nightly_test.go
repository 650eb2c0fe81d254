//go:build nightly

// SQLite's C source takes long to compile, and so does the ClickHouse driver that the OpenTelemetry plugin imports.

package gormchange

import (
	"path/filepath"
	"testing"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"gorm.io/driver/sqlite"
	"gorm.io/gorm"
	"gorm.io/plugin/opentelemetry/tracing"

	"github.com/peercache/peercache/gormchange"
	"github.com/peercache/peercache/tests/tools/postgres"
)

func TestSQLite(t *testing.T) {
	address := filepath.Join(t.TempDir(), "shop.db") + "?_journal_mode=WAL&_foreign_keys=on&_busy_timeout=60000"
	s := newShop(t, database{
		dialector: func() gorm.Dialector { return sqlite.Open(address) },
		restartID: "UPDATE sqlite_sequence SET seq = 3 WHERE name = 'products'",
	})
	s.testWrites(t)
	t.Run("failures", s.testFailures)
}

func TestOpenTelemetryPlugin(t *testing.T) {
	s := newShop(t, inPostgreSQL(postgres.Start(t)))
	spans := tracetest.NewSpanRecorder()
	plugin := tracing.NewPlugin(tracing.WithTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans))))

	before := s.open(t, gorm.Config{})
	check(t, before.Use(plugin))
	check(t, gormchange.Use(before, s.replicas[0].node))
	after := s.writer(t, gorm.Config{})
	check(t, after.Use(plugin))
	for name, db := range map[string]*gorm.DB{"before Use": before, "after Use": after} {
		t.Run(name, func(t *testing.T) {
			spans.Reset()
			s.testTransactions(t, db)
			s.testCallbacks(t, db)
			if len(spans.Ended()) == 0 {
				t.Error("the plugin has recorded nothing")
			}
		})
	}
}
