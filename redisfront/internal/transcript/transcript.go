// Package transcript tests commands against replies that were recorded from Redis 7.0.
//
// A line of a transcript is "INPUT => REPLY". With "~>" for the arrow, the reply is not Redis's but
// ours. An empty line deletes all keys, and # begins a comment. To record the replies of new lines,
// install redis-server and run the test with -record.
package transcript

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

var record = flag.Bool("record", false, "write the replies of redis-server into the transcripts")

var scriptSHA = regexp.MustCompile(` script: [0-9a-f]{40}`)

// Server answers a command.
type Server func(args [][]byte) resp.Reply

// Check plays a transcript. command makes a command of a line's input. empty returns a server without keys.
func Check(t *testing.T, file string, command func(input string) [][]byte, empty func() Server) {
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.ReplaceAll(string(content), "\r\n", "\n"), "\n")
	if *record {
		recordReplies(StartRedis(t), lines, command)
		if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	server := empty()
	for i, line := range lines {
		if line == "" {
			server = empty()
		} else if line[0] != '#' {
			input, want, _ := strings.Cut(strings.Replace(line, " ~> ", " => ", 1), " => ")
			if got := Format(server(command(input))); got != want {
				t.Errorf("%s:%d: %s\n got %s\nwant %s", file, i+1, input, got, want)
			}
		}
	}
}

func recordReplies(redis Server, lines []string, command func(string) [][]byte) {
	for i, line := range lines {
		if line == "" {
			redis(Words("FLUSHALL"))
		} else if line[0] != '#' && !strings.Contains(line, " ~> ") {
			input, _, _ := strings.Cut(line, " => ")
			lines[i] = input + " => " + Format(redis(command(input)))
		}
	}
}

// Words splits a command at spaces. A word may be a Go string in double quotes.
func Words(input string) [][]byte {
	var words [][]byte
	for _, word := range strings.Fields(input) {
		if unquoted, err := strconv.Unquote(word); err == nil {
			word = unquoted
		}
		words = append(words, []byte(word))
	}
	return words
}

// Format returns a reply as one line. It sorts the members of a set, and leaves out a script's SHA.
func Format(r resp.Reply) string {
	items := make([]string, len(r.Items))
	for i, item := range r.Items {
		items[i] = Format(item)
	}
	switch r.Type {
	case resp.TypeNull:
		return "nil"
	case resp.TypeStatus:
		return "+" + string(r.Bytes)
	case resp.TypeError:
		return "-" + scriptSHA.ReplaceAllString(string(r.Bytes), "")
	case resp.TypeInt:
		return strconv.FormatInt(r.Int, 10)
	case resp.TypeDouble:
		return "," + string(r.Bytes)
	case resp.TypePairs:
		return Format(r.Nested())
	case resp.TypeArray:
		return fmt.Sprint(items)
	case resp.TypeMap:
		return fmt.Sprint("map", items)
	case resp.TypeSet:
		slices.Sort(items)
		return fmt.Sprint("set", items)
	}
	return strconv.Quote(string(r.Bytes))
}
