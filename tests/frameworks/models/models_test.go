// Package models tries cluster.AllFields on the types of GORM, sqlc and pgx, as PostgreSQL fills them.
package models

import (
	"context"
	"database/sql"
	"encoding/json"
	"net"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/lib/pq"
	"github.com/shopspring/decimal"
	"github.com/sqlc-dev/pqtype"
	"gorm.io/datatypes"
	gormpostgres "gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/postgres"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// column scans each literal into a V, encodes and decodes it, and lets PostgreSQL print both values.
func column[V any](t *testing.T, conn *pgx.Conn, sqlType string, literals ...string) {
	t.Run(reflect.TypeFor[V]().String(), func(t *testing.T) {
		codec := cluster.AllFields[V]()
		for _, literal := range literals {
			var scanned V
			check(t, conn.QueryRow(t.Context(), "SELECT "+literal+"::"+sqlType).Scan(&scanned))
			encoded, err := codec.Append(nil, scanned)
			check(t, err)
			back, err := codec.Decode(encoded)
			check(t, err)
			var got, want sql.NullString
			check(t, conn.QueryRow(t.Context(), "SELECT $1::"+sqlType+"::text, $2::"+sqlType+"::text", back, scanned).Scan(&got, &want))
			if got != want {
				t.Errorf("%s: got %v, want %v", literal, got, want)
			}
		}
	})
}

func TestColumnsOfPgxAndSqlc(t *testing.T) {
	conn, err := pgx.Connect(t.Context(), postgres.Start(t))
	check(t, err)
	defer conn.Close(t.Context())
	column[pgtype.Text](t, conn, "text", "NULL", "''", "'ä'")
	column[pgtype.Float8](t, conn, "float8", "NULL", "'NaN'", "'-0'")
	column[pgtype.Numeric](t, conn, "numeric", "NULL", "0", "0.00", "1.50", "-1e40", "'NaN'")
	column[pgtype.UUID](t, conn, "uuid", "NULL", "gen_random_uuid()")
	column[pgtype.Timestamptz](t, conn, "timestamptz", "NULL", "now()", "'infinity'", "'0001-01-01'", "'20000-01-01'")
	column[pgtype.Date](t, conn, "date", "NULL", "now()")
	column[pgtype.Interval](t, conn, "interval", "NULL", "'1 month 2 seconds'")
	column[pgtype.Range[pgtype.Int4]](t, conn, "int4range", "NULL", "'empty'", "'[1,)'")
	column[pgtype.Array[*int32]](t, conn, "int[]", "NULL", "'{}'", "'{{1},{NULL}}'")
	column[[]string](t, conn, "text[]", "NULL", "'{}'")
	column[[]byte](t, conn, "bytea", "NULL", "''")
	column[*netip.Prefix](t, conn, "cidr", "NULL", "'10.0.0.0/8'", "'fd00::/8'")
	column[net.HardwareAddr](t, conn, "macaddr", "'08:00:2b:01:02:03'")
	column[any](t, conn, "jsonb", "NULL", `'{"a": [1.5, null, {}]}'`)
	column[any](t, conn, "uuid", "gen_random_uuid()")
	column[json.RawMessage](t, conn, "json", "NULL", "'null'", `'{"a":  1}'`)
	column[sql.NullTime](t, conn, "timestamptz", "NULL", "now()")
	column[sql.Null[int64]](t, conn, "bigint", "NULL", "0", "9007199254740993")
	column[uuid.NullUUID](t, conn, "uuid", "NULL", "gen_random_uuid()")
	column[decimal.NullDecimal](t, conn, "numeric", "NULL", "0", "1.50", "-1e40")
	column[pqtype.NullRawMessage](t, conn, "jsonb", "NULL", "'null'")
	column[pqtype.Inet](t, conn, "inet", "NULL", "'10.0.0.1'")
}

type settings struct{ Theme string }

type user struct {
	gorm.Model
	Password string `json:"-"`
	Nick     sql.NullString
	Age      *int            `json:",omitempty"`
	Token    uuid.UUID       `gorm:"type:uuid"`
	Balance  decimal.Decimal `gorm:"type:numeric"`
	Roles    pq.StringArray  `gorm:"type:text[]" json:",omitempty"`
	Born     datatypes.Date
	Wakes    datatypes.Time
	Raw      datatypes.JSON
	Extra    datatypes.JSONMap
	Settings datatypes.JSONType[settings]
	Earlier  datatypes.JSONSlice[settings]
}

func TestSavingACachedModelErasesNothing(t *testing.T) {
	db, err := gorm.Open(gormpostgres.Open(postgres.Start(t)))
	check(t, err)
	check(t, db.AutoMigrate(&user{}))
	check(t, db.Create(&user{
		Password: "hash", Nick: sql.NullString{Valid: true}, Age: new(0), Token: uuid.New(), Balance: decimal.New(1999, -2),
		Roles: pq.StringArray{}, Born: datatypes.Date(time.Now()), Wakes: datatypes.NewTime(7, 0, 0, 0), Raw: datatypes.JSON("[]"),
		Extra: datatypes.JSONMap{"n": int64(1<<60 + 1)}, Settings: datatypes.NewJSONType(settings{"dark"}), Earlier: []settings{{"light"}},
	}).Error)
	row := func() (text string) {
		check(t, db.Raw("SELECT to_jsonb(users) - 'updated_at' FROM users").Row().Scan(&text))
		return text
	}
	want := row()
	var loads uint64
	for _, node := range clustertest.Start(t, 2) {
		users, err := cluster.NewCache(node, "users", cluster.Options[user]{
			Codec:       cluster.AllFields[user](),
			LoadContext: noValues,
			Load: func(ctx context.Context, id string) (user, error) {
				return gorm.G[user](db).Where("id = ?", id).First(ctx)
			},
		})
		check(t, err)
		cached, err := users.Get(t.Context(), "1")
		check(t, err)
		check(t, db.Save(&cached).Error)
		loads += users.Stats().Loads
	}
	if got := row(); got != want || loads != 1 {
		t.Errorf("after %d loads, the row is\n%s, want\n%s", loads, got, want)
	}
}

type offer struct {
	Price decimal.Decimal
	Until time.Time
}

// loadsOf lets two replicas read a value twice, and returns how often they have loaded it.
func loadsOf[V any](t *testing.T, want string, load func(context.Context, string) (V, error)) (loads uint64) {
	for _, node := range clustertest.Start(t, 2) {
		c, err := cluster.NewCache(node, "rows", cluster.Options[V]{Codec: cluster.AllFields[V](), Load: load, LoadContext: noValues})
		check(t, err)
		for range 2 {
			v, err := c.Get(t.Context(), "1")
			check(t, err)
			if got, err := json.Marshal(v); string(got) != want {
				t.Errorf("got %s, %v, want %s", got, err, want)
			}
		}
		loads += c.Stats().Loads
	}
	return loads
}

func TestJSONTypeAndNumericInAnAnyAreCached(t *testing.T) {
	conn, err := pgx.Connect(t.Context(), postgres.Start(t))
	check(t, err)
	defer conn.Close(t.Context())
	loads := loadsOf(t, `{"Price":"1.5","Until":"2024-02-29T12:00:00Z"}`, func(ctx context.Context, _ string) (v datatypes.JSONType[offer], err error) {
		err = conn.QueryRow(ctx, `SELECT '{"Price": 1.50, "Until": "2024-02-29T12:00:00+00:00"}'::jsonb`).Scan(&v)
		return v, err
	})
	if loads != 1 {
		t.Errorf("JSONType: %d loads", loads)
	}
	loads = loadsOf(t, `{"price":1.50}`, func(ctx context.Context, _ string) (map[string]any, error) {
		rows, _ := conn.Query(ctx, "SELECT 1.50::numeric AS price")
		return pgx.CollectOneRow(rows, pgx.RowToMap)
	})
	if loads != 2 {
		t.Errorf("numeric: %d loads, want one for each replica", loads)
	}
}

// noValues is a LoadContext for loaders that need nothing of their callers.
func noValues(context.Context) context.Context { return context.Background() }
