package outbox

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestBadRules(t *testing.T) {
	for want, rules := range map[string][]Rule{
		"Rules is empty":           nil,
		"exactly one":              {{Table: "t", Cache: "c"}},
		"one of Key, Tag and All":  {{Table: "t", Cache: "c", Key: "a", Tag: "b"}},
		"All takes no":             {{Table: "t", Cache: "c", All: true, Prefix: "p"}},
		"Table must be 1 to 63":    {{Table: strings.Repeat("t", 64), Cache: "c", All: true}},
		"Cache must be 1 to 255":   {{Table: "t", All: true}},
		"without NUL":              {{Table: "t", Cache: "c", Key: "a\x00"}},
		"takes no Key, Tag or All": {{Table: "t", Cache: "c", Key: "a", KeyColumns: "a, b"}},
		"each of KeyColumns":       {{Table: "t", Cache: "c", KeyColumns: "a,, b"}},
		"the same field":           {{Table: "t", Cache: "c", KeyColumns: "a_b, id, AB"}},
		"UTF-8":                    {{Table: "t", Cache: "c", Key: "a", Prefix: "\xff"}},
	} {
		if _, err := (Config{Rules: rules}).SQL(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestBadArguments(t *testing.T) {
	simulate(t, 1, func(w *world) {
		expect := func(want string, n *harness.SimNode, caches ...Cache) {
			config := Config{Rules: []Rule{{Table: "t", Cache: n.C.Name(), All: true}}}
			if _, err := Follow(w.T.Context(), n.Node, new(sql.DB), config, caches...); !strings.Contains(fmt.Sprint(err), want) {
				w.Errorf("got %v, want %q", err, want)
			}
		}
		member := w.Join("member")
		expect("got nil", member, nil)
		expect("got nil", member, (*cluster.Cache[int])(nil))
		expect("was not given", member)
		expect("no rule names", member, member.C, member.Keep)
		client := w.StartClient("client", w.Addrs())
		expect("is a client", client, client.C)

		type key struct{ TenantID, ID int }
		rows, _ := local.New(member.Node, "rows", local.Options[key, int]{Load: func(context.Context, key) (int, error) { return 0, nil }})
		for _, rule := range []Rule{{Key: "id"}, {KeyColumns: "account_id, id"}, {KeyColumns: "tenant_id, id", Prefix: "row:"}} {
			rule.Table, rule.Cache = "t", "rows"
			_, err := Follow(w.T.Context(), member.Node, new(sql.DB), Config{Rules: []Rule{rule}}, rows.ByText())
			if !strings.Contains(fmt.Sprint(err), `fields id, tenantid`) {
				w.Errorf("the rule %+v would name no key, and Follow returns %v", rule, err)
			}
		}
		ids, _ := local.New(member.Node, "ids", local.Options[int, int]{Load: func(context.Context, int) (int, error) { return 0, nil }})
		config := Config{Rules: []Rule{{Table: "t", Cache: "ids", Key: "id", Prefix: "product:"}}}
		if _, err := Follow(w.T.Context(), member.Node, new(sql.DB), config, ids.ByText()); !strings.Contains(fmt.Sprint(err), "are integers") {
			w.Errorf("with a Prefix for integer keys, Follow returns %v", err)
		}
	})
}
