package resp

import (
	"io"
	"strings"
	"testing"
)

func TestWriter(t *testing.T) {
	one := Int(-1)
	for _, c := range []struct {
		reply        Reply
		want2, want3 string
	}{
		{Reply{}, "$-1\r\n", "_\r\n"},
		{Bulk(nil), "$0\r\n\r\n", "$0\r\n\r\n"},
		{Error("ERR a\r\n+OK"), "-ERR a  +OK\r\n", "-ERR a  +OK\r\n"},
		{Array(Status("OK"), Array()), "*2\r\n+OK\r\n*0\r\n", "*2\r\n+OK\r\n*0\r\n"},
		{Reply{Type: TypeMap, Items: []Reply{one, one}}, "*2\r\n:-1\r\n:-1\r\n", "%1\r\n:-1\r\n:-1\r\n"},
		{Reply{Type: TypeSet, Items: []Reply{one}}, "*1\r\n:-1\r\n", "~1\r\n:-1\r\n"},
		{Reply{Type: TypeText, Bytes: []byte("a")}, "$1\r\na\r\n", "=5\r\ntxt:a\r\n"},
		{Reply{Type: TypeDouble, Bytes: []byte("1.5")}, "$3\r\n1.5\r\n", ",1.5\r\n"},
		{Reply{Type: TypePairs, Items: []Reply{one, one}}, "*2\r\n:-1\r\n:-1\r\n", "*1\r\n*2\r\n:-1\r\n:-1\r\n"},
		{Reply{Type: TypeNullArray}, "*-1\r\n", "_\r\n"},
	} {
		for resp3, want := range map[bool]string{false: c.want2, true: c.want3} {
			var got strings.Builder
			w := Writer{To: &got, RESP3: resp3}
			w.Write(&c.reply)
			if err := w.Flush(); err != nil || got.String() != want {
				t.Errorf("got %q, %v, want %q", got.String(), err, want)
			}
		}
	}
}

func TestFlushReportsAnEarlierFailure(t *testing.T) {
	r, to := io.Pipe()
	_ = r.Close()
	w, large := Writer{To: to}, Bulk(make([]byte, flushAt))
	w.Write(&large)
	if w.Flush() == nil {
		t.Error("there is no error")
	}
}
