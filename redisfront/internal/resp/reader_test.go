package resp

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/redisfront/internal/budget"
)

// pieces returns at most size bytes for each Read.
type pieces struct {
	io.Reader
	size int
}

func (p pieces) Read(b []byte) (int, error) { return p.Reader.Read(b[:min(len(b), p.size)]) }

func newReader(limit int, pool int64) *Reader {
	return &Reader{Limit: limit, Memory: &budget.Account{Pool: &budget.Pool{Limit: pool}}}
}

// readAll returns the commands and errors of a stream as text, and the most memory that r has held.
func readAll(t testing.TB, r *Reader, from io.Reader) (got []string, most int) {
	defer func(memory *budget.Account) {
		if r.Close(); memory.Pool.Used() != 0 {
			t.Errorf("%d bytes are not given back", memory.Pool.Used())
		}
	}(r.Memory)
	var commands [][][]byte // they must stay valid until Fill
	for {
		args, err := r.Next()
		if most = max(most, len(r.buf)); args != nil {
			commands = append(commands, args)
			continue
		}
		for _, args := range commands {
			got = append(got, fmt.Sprintf("%q", args))
		}
		if commands = nil; err != nil {
			got = append(got, err.Error())
		}
		if errors.As(err, new(ProtocolError)) || err == nil && r.Fill(from) != nil {
			return got, most
		}
	}
}

var streams = map[string][]string{
	"*2\r\n$3\r\nGET\r\n$0\r\n\r\n*1\r\n$4\r\n\r\n\x00\xff\r\n": {`["GET" ""]`, `["\r\n\x00\xff"]`},
	"*0\r\n*-10\r\n\r\n \t\nPING\r\n*1\r\n$4\r\nPI":             {`["PING"]`},
	`a "b\x41\n\"\xZ" 'c\'\n' "" d"e f"` + "\n":                 {`["a" "bA\n\"xZ" "c'\\n" "" "de f"]`},

	"*3\r\n$1\r\na\r\n$200\r\n" + strings.Repeat("v", 200) + "\r\n$1\r\nb\r\nPING\n": {ErrTooLarge.Error(), `["PING"]`},
	"*30\r\n" + strings.Repeat("$1\r\na\r\n", 30) + "PING\n":                         {ErrTooLarge.Error(), `["PING"]`},

	`"a"b` + "\n":                   {"Protocol error: unbalanced quotes in request"},
	`'a\` + "\n":                    {"Protocol error: unbalanced quotes in request"},
	"a\x00\n":                       {"Protocol error: a zero byte in an inline request"},
	"*\r\n":                         {"Protocol error: invalid multibulk length"},
	"*1\n":                          {"Protocol error: invalid multibulk length"},
	"*01\r\n":                       {"Protocol error: invalid multibulk length"},
	"*18446744073709551617\r\n":     {"Protocol error: invalid multibulk length"},
	"*1\r\n*1\r\n":                  {"Protocol error: expected '$', got '*'"},
	"*1\r\n$-1\r\n":                 {"Protocol error: invalid bulk length"},
	"*1\r\n$536870913\r\n":          {"Protocol error: invalid bulk length"},
	"*1\r\n$1\r\nab\r\n":            {"Protocol error: a bulk string is longer than announced"},
	"*2000000\r\n$1\r\na\r\n:1\r\n": {"Protocol error: expected '$', got ':'"},
}

func TestReader(t *testing.T) {
	for input, want := range streams {
		for size := 1; size <= len(input); size++ {
			if got, _ := readAll(t, newReader(100, 1<<20), pieces{strings.NewReader(input), size}); !slices.Equal(got, want) {
				t.Fatalf("%q in pieces of %d: got %q, want %q", input, size, got, want)
			}
		}
	}
}

func TestMemoryFollowsTheBytesThatArrive(t *testing.T) {
	for _, c := range []struct{ announced, sent, atMost int }{
		{60 << 20, 10, firstBuffer}, {60 << 20, 100 << 10, 400 << 10}, {MaxBulk, 8 << 20, keptBuffer},
	} {
		input := fmt.Sprintf("*1\r\n$%d\r\n%s", c.announced, strings.Repeat("v", c.sent))
		if _, most := readAll(t, newReader(64<<20, 1<<30), strings.NewReader(input)); most > c.atMost {
			t.Errorf("%+v: the buffer has %d bytes", c, most)
		}
	}
}

func TestLargeBufferServesOneCommand(t *testing.T) {
	r := newReader(1<<20, 1<<30)
	from := strings.NewReader("*1\r\n$100000\r\n" + strings.Repeat("v", 100000) + "\r\n")
	for err := error(nil); err == nil; err = r.Fill(from) {
		_, _ = r.Next()
	}
	if len(r.buf) > keptBuffer {
		t.Errorf("the buffer keeps %d bytes", len(r.buf))
	}
}

func TestCommandWithoutMemoryIsSkipped(t *testing.T) {
	for _, input := range []string{
		"*1\r\n$200000\r\n" + strings.Repeat("v", 200000) + "\r\n",
		"*50000\r\n" + strings.Repeat("$0\r\n\r\n", 50000),
		"*5000\r\n" + strings.Repeat("$0\r\n\r\n", 5000), // its bytes fit, and its slices do not
	} {
		got, _ := readAll(t, newReader(1<<20, 200<<10), strings.NewReader(input+"PING\n"))
		if want := []string{ErrNoMemory.Error(), `["PING"]`}; !slices.Equal(got, want) {
			t.Errorf("%.12q: got %.30q", input, got)
		}
	}
}

// FuzzReader checks that the pieces of a stream do not matter, and that its memory is bounded.
func FuzzReader(f *testing.F) {
	for input := range streams {
		f.Add(input, uint8(0), uint16(100))
		f.Add(strings.Repeat(input, 20), uint8(200), uint16(1000))
	}
	f.Fuzz(func(t *testing.T, input string, size uint8, limit uint16) {
		whole, _ := readAll(t, newReader(int(limit), 1<<30), strings.NewReader(input))
		got, most := readAll(t, newReader(int(limit), 1<<30), pieces{strings.NewReader(input), int(size) + 1})
		if !slices.Equal(got, whole) || most > max(firstBuffer, 4*len(input)) {
			t.Errorf("in pieces it is %q with %d bytes, and at once %q", got, most, whole)
		}
	})
}

// FuzzRoundTrip checks that the reader gets back any arguments that the writer has written.
func FuzzRoundTrip(f *testing.F) {
	f.Add("SET,,a\r\nb", uint8(3))
	f.Add(strings.Repeat("v", 2*flushAt)+strings.Repeat(",", 2*keptArgs), uint8(255))
	f.Fuzz(func(t *testing.T, text string, size uint8) {
		var stream strings.Builder
		args, w, command := strings.Split(text, ","), Writer{To: &stream}, Array()
		for _, arg := range args {
			command.Items = append(command.Items, Bulk([]byte(arg)))
		}
		w.Write(&command)
		w.Write(&command)
		_ = w.Flush()
		got, _ := readAll(t, newReader(1<<30, 1<<40), pieces{strings.NewReader(stream.String()), int(size) + 1})
		if want := fmt.Sprintf("%q", args); !slices.Equal(got, []string{want, want}) {
			t.Errorf("got %q, want %s twice", got, want)
		}
	})
}
