package session

import (
	"reflect"
	"strings"
	"testing"
)

// checkQuick reads doc as each kind of object, in both ways. It reports whether it was read quickly as a session.
func checkQuick(t *testing.T, doc []byte) (read bool) {
	t.Helper()
	for _, pair := range [][2]object{
		{new(ChannelPermissions), new(ChannelPermissions)}, {new(CachedSessionUser), new(CachedSessionUser)}, {new(CachedSession), new(CachedSession)},
	} {
		got, want := pair[0], pair[1]
		if read = readQuickly(doc, got); read {
			kept := false
			if err := unmarshalAny(doc, want, func() { kept = true }); err != nil || !kept {
				t.Fatalf("%q is accepted as a %T, but encoding/json says %v", doc, got, err)
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("%q gives\n%+v, want\n%+v", doc, got, want)
		}
	}
	return read
}

func TestQuickReadsTheShopsSessions(t *testing.T) {
	for _, doc := range samples(t) {
		if !checkQuick(t, doc) {
			t.Errorf("%s is left to encoding/json", doc)
		}
	}
}

// Each field gets each kind of value, once and twice.
func TestQuickAgreesWithEncodingJSON(t *testing.T) {
	values := strings.Fields(`null true false 0 -1.50e3 1e999 01 "" "a" "1" "é\n" "\ud800" "\x" "2027-11-24T02:20:36.684Z" {} [] [null] ["a","\"",1] ` +
		`["a","\"",null] [{},null,{"id":1}] [{"id":{}}] {"id":1} {"verified":2} [1,] tru`)
	for _, o := range []object{new(CachedSession), new(CachedSessionUser), new(ChannelPermissions)} {
		for _, f := range append(o.fields(), field{name: "Token"}, field{name: `\u0069d`}) {
			for _, a := range values {
				first := `{ "` + f.name + `" : ` + a
				checkQuick(t, []byte(first+` } `))
				checkQuick(t, []byte(first+`}x`))
				for _, b := range values {
					checkQuick(t, []byte(first+`,"`+f.name+`":`+b+`}`))
				}
			}
		}
	}
}

func FuzzQuick(f *testing.F) {
	f.Add(samples(f)[1])
	f.Add([]byte(`{"id":"a","verified":true,"channelPermissions":[{"id":null}],"code":"` + "\xff" + `","permissions":["a"]}`))
	f.Add([]byte(`{"id":1,"cacheExpiry":1.5,"permissions":["a"],"user":{"verified":false}}`))
	f.Fuzz(func(t *testing.T, doc []byte) { checkQuick(t, doc) })
}

func BenchmarkDecode(b *testing.B) {
	docs := samples(b)
	for i := 0; b.Loop(); i++ {
		if s, _ := (codec{}).Decode(docs[i%len(docs)]); s.Token == "" {
			b.Fatal("not decoded")
		}
	}
}
