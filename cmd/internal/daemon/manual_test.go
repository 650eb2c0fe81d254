//go:build long

package daemon

import (
	"context"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func readManual(t *testing.T, page string) string {
	t.Helper()
	b, err := os.ReadFile("../../../docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// The manual's command lines do not end by themselves, so TestDocumentCommands leaves them out.
func TestManualHasRealFlags(t *testing.T) {
	lines := regexp.MustCompile(`(?m)^peercache (-.+)`).FindAllStringSubmatch(readManual(t, "redis.md"), -1)
	if len(lines) == 0 {
		t.Error("there are no command lines")
	}
	for _, line := range lines {
		if _, err := Peercache.parseConfig(strings.Fields(line[1]), variables()); err != nil {
			t.Errorf("%s: %v", line[0], err)
		}
	}
}

// The reference has every flag and every command.
func TestManualHasAllFlagsAndCommands(t *testing.T) {
	page := readManual(t, "reference.md")
	for _, o := range Peercache.options() {
		if !regexp.MustCompile("`-" + o.Flag + "[ `]").MatchString(page) {
			t.Errorf("docs/reference.md lacks -%s", o.Flag)
		}
	}
	for _, c := range commands {
		if !strings.Contains(page, "`peercache "+c.name) {
			t.Errorf("docs/reference.md lacks the command %s", c.name)
		}
	}
}

// docs/redis.md lists the commands that are served, and no others.
func TestManualListsAllCommands(t *testing.T) {
	cfg, err := Peercache.parseConfig(strings.Fields("-bind 127.0.0.1:0 -http off -redis 0"), variables())
	if err != nil {
		t.Fatal(err)
	}
	p, err := start(t.Context(), cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer p.node.Close()
	defer p.stopServers(context.Background())
	c := dialRedis(t, p.redis.addr())
	c.send("COMMAND LIST")
	count, _ := strconv.Atoi(strings.TrimPrefix(c.reply(), "*")) // 0 fails below
	var served, listed []string
	for range count {
		served = append(served, strings.ToUpper(c.reply()))
	}
	manual := readManual(t, "redis.md")
	_, table, _ := strings.Cut(manual, "\n## Commands\n")
	table, _, _ = strings.Cut(table, "\n## ")
	listed = append(regexp.MustCompile(`\b[A-Z_]{3,}\b`).FindAllString(strings.Replace(table, "FUNCTION FLUSH", "FUNCTION", 1), -1),
		regexp.MustCompile(`PEERCACHE\.[A-Z]+`).FindAllString(manual, -1)...)
	slices.Sort(served)
	slices.Sort(listed)
	if listed = slices.Compact(listed); !slices.Equal(served, listed) {
		t.Errorf("the node serves\n%v\nand the manual lists\n%v", served, listed)
	}
}
