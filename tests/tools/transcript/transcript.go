// Package transcript tests commands against replies that were recorded from Redis 7.0.
//
// A line of a transcript is "INPUT => REPLY". With "~>" for the arrow, the reply is not Redis's but
// ours. An empty line deletes all keys, and # begins a comment. To record the replies of new lines,
// install redis-server and run the test with -record.
package transcript

import (
	"flag"
	"os"
	"strconv"
	"strings"
	"testing"
)

var record = flag.Bool("record", false, "write the replies of redis-server into the transcripts")

// Server answers a command with a line of Format.
type Server func(args [][]byte) string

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
			if got := server(command(input)); got != want {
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
			lines[i] = input + " => " + redis(command(input))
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
