package words

import "testing"

func TestPrintable(t *testing.T) {
	for _, name := range []string{"نشست\u200cها", "商品\u3000一覧", "👩\u200d💻 devs", "🏴\U000e0067\U000e007f", "\ufffd", `a\b"`} {
		if got := Printable(name); got != name {
			t.Errorf("%q is shown as %q", name, got)
		}
	}
	const want = `a\x1b\n\xff\u202e\u2028\u200b"é`
	if got := Printable("a\x1b\n\xff\u202e\u2028\u200b\"é"); got != want || Printable(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
