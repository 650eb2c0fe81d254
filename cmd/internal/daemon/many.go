package daemon

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
)

const (
	maxListBody = 4 << 20 // bytes
	maxListKeys = 4096
	// Keys are looked up together, as many as these limits allow if each has a value of the largest size.
	batchKeys  = 16
	batchBytes = maxValue
)

// getMany answers with the values of all keys that are found. It writes them in batches.
func (a *api) getMany(w http.ResponseWriter, r *request) error {
	body, err := r.jsonBody(maxListBody)
	if err != nil {
		return err
	}
	keys, err := parseKeys(body)
	if err != nil {
		return err
	}
	c, err := a.cache(r.args[0])
	if err != nil {
		return err
	}
	slices.Sort(keys)
	w.Header().Set("Content-Type", "application/json")
	out := &object{to: bufio.NewWriterSize(w, 16<<10), before: '{'}
	longest := max(node.Of(a.node).Gate.MaxValue(), 1)
	for some := range slices.Chunk(slices.Compact(keys), min(batchKeys, batchBytes/longest)) {
		var found map[string][]byte
		if err = r.out.take(r.Context(), len(some)*longest); err == nil {
			found, err = c.GetMany(r.Context(), some)
		}
		switch {
		case err != nil && out.before == '{': // nothing is written yet
			return err
		case err != nil:
			panic(http.ErrAbortHandler) // cuts the connection, so that a part does not look like the whole
		}
		size := 0
		for _, value := range found {
			size += len(value)
		}
		r.out.keep(size)
		for key, value := range found {
			out.add(key, value)
		}
		r.out.keep(0)
	}
	if out.before == '{' {
		_ = out.to.WriteByte('{')
	}
	_, _ = out.to.WriteString("}\n")
	_ = out.to.Flush()
	return nil
}

// object is a JSON object that is being written, to a client that may be gone.
type object struct {
	to     *bufio.Writer
	before byte // what comes before the next field
}

func (o *object) add(key string, value []byte) {
	name, _ := json.Marshal(key) // a string is always possible
	_ = o.to.WriteByte(o.before)
	o.before = ','
	_, _ = o.to.Write(append(name, ':', '"'))
	for part := range slices.Chunk(value, 3<<8) { // a multiple of three bytes needs no padding
		_, _ = o.to.Write(base64.StdEncoding.AppendEncode(o.to.AvailableBuffer(), part))
	}
	_ = o.to.WriteByte('"')
}

var errKeys = badRequest(`the body is no list of keys: want a JSON list of keys, like ["a","b"]`)

// parseKeys reads a JSON list of keys. It counts them before it decodes any.
func parseKeys(body []byte) ([]string, error) {
	if !bytes.HasPrefix(bytes.TrimSpace(body), []byte("[")) || !utf8.Valid(body) {
		return nil, errKeys
	}
	if commas, _ := shape(body); commas >= maxListKeys {
		return nil, tooLarge(fmt.Sprintf("a list of %d keys is over the limit of %d", commas+1, maxListKeys))
	}
	var list []listKey
	if json.Unmarshal(body, &list) != nil {
		return nil, errKeys
	}
	keys := make([]string, len(list))
	for i, k := range list {
		switch keys[i] = k.text; {
		case k.long:
			return nil, tooLarge(fmt.Sprintf("key %d of the list is over the limit of %d bytes", i+1, cluster.MaxKey))
		case k.replaced:
			return nil, badRequest(fmt.Sprintf("key %d of the list is not valid text", i+1))
		case k.text == "":
			return nil, badRequest("the key is empty")
		}
	}
	return keys, nil
}

// listKey is a key of a list.
type listKey struct {
	text string
	long bool // it is over the limit
	// replaced says that it has half of a surrogate pair, which JSON can write. The decoder replaces
	// that, so it would become another key.
	replaced bool
}

func (k *listKey) UnmarshalJSON(b []byte) error {
	if b[0] != '"' {
		return errKeys
	}
	if k.long = len(b) > 6*cluster.MaxKey+2; k.long { // a byte may take six in JSON
		return nil
	}
	err := json.Unmarshal(b, &k.text)
	k.long, k.replaced = len(k.text) > cluster.MaxKey, replaced(b, k.text)
	return err
}

// replaced reports whether the decoder put U+FFFD in the place of something else.
func replaced(raw []byte, decoded string) bool {
	const r = "\uFFFD"
	count := strings.Count(decoded, r)
	return count > 0 && count > bytes.Count(raw, []byte(r))+bytes.Count(bytes.ToLower(raw), []byte(`\ufffd`))
}
