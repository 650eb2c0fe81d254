package replay

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"
)

// maxReads is how many reads of a file are replayed.
const maxReads = 150_000

// Trace has the number of a key for each read.
type Trace struct {
	Name  string
	Reads []uint32
}

// ReadTrace reads the beginning of a file of big-endian 32-bit numbers. A name that ends in .gz means gzip.
func ReadTrace(path string) (Trace, error) {
	data, err := readStart(path, 4*maxReads)
	if err != nil {
		return Trace{}, fmt.Errorf("replay: reading %s: %w", path, err)
	}
	if len(data) == 0 || len(data)%4 != 0 {
		return Trace{}, fmt.Errorf("replay: %s has %d bytes: a trace has one or more numbers of 4 bytes", path, len(data))
	}
	if isText(data) {
		return Trace{}, fmt.Errorf("replay: %s is text: a trace has binary numbers of 4 bytes", path)
	}
	name, _, _ := strings.Cut(filepath.Base(path), ".")
	trace := Trace{Name: name}
	for number := range slices.Chunk(data, 4) {
		trace.Reads = append(trace.Reads, binary.BigEndian.Uint32(number))
	}
	return trace, nil
}

func isText(data []byte) bool { return utf8.Valid(data) && bytes.IndexByte(data, 0) < 0 }

func readStart(path string, limit int64) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	var content io.Reader = file
	switch strings.ToLower(filepath.Ext(path)) {
	case ".xz", ".zst", ".bz2", ".zip", ".7z", ".tar", ".tgz":
		return nil, errors.New("unpack it first: only gzip is read")
	case ".gz":
		content, err = gzip.NewReader(file)
		if err != nil {
			return nil, err
		}
	}
	return io.ReadAll(io.LimitReader(content, limit))
}

func (t Trace) distinctKeys() int { return len(slices.Compact(slices.Sorted(slices.Values(t.Reads)))) }
