package datadir

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"slices"
)

// The manifest and the snapshot both have this layout. Numbers are big-endian.
//
//	"peercache\n", and the format in 2 bytes; later formats begin in the same way
//	the length of the head in 2 bytes, and the head:
//	    a hash of the cluster's name, a random salt, and the file's random key sealed under each secret
//	a CRC-32 of all that
//	frames: a length in 4 bytes, and that many bytes sealed with AES-256-GCM; the nonce is the frame's number
//	a frame without content, which ends the file
//
// Without a secret, the file's key is sealed under an all-zero key. The seals are then only checksums.
// fips.go has a variant with random nonces.

const (
	magic = "peercache\n"
	// The formats that this release writes. It reads all earlier ones. The manifest gained the History in format 2. The
	// snapshot gained recordEnd in format 2, recordReserve and per-cache floors (watermarks) in 3, and ancestors in 4.
	entriesFormat  = 4
	manifestFormat = 2

	saltBytes   = 32
	keyBytes    = 32
	sealBytes   = 16
	prefixBytes = len(magic) + 2 + 2
	maxKeys     = 64
	// maxFrame limits the size of a frame that is read. It exceeds frameBytes plus the largest entry.
	maxFrame = 17 << 20
)

// Keys tie the files to a cluster: they can only be read with the same cluster name and one of the same secrets.
type Keys struct {
	Cluster string
	Secrets [][]byte // derived from the cluster's secrets; none if it has none
}

func formatOf(name string) uint16 {
	if name == manifestFile {
		return manifestFormat
	}
	return entriesFormat
}

func noSecret() []byte { return make([]byte, keyBytes) }

func (k Keys) secrets() [][]byte {
	if len(k.Secrets) == 0 {
		return [][]byte{noSecret()}
	}
	return k.Secrets[:min(len(k.Secrets), maxKeys)]
}

// sealer seals or opens the frames of one file, in order.
type sealer struct {
	aead  cipher.AEAD
	nonce [12]byte
}

func newSealer(key, salt []byte, purpose string, randomNonces bool) (*sealer, error) {
	derived, err := hkdf.Key(sha256.New, key, salt, "peercache "+purpose, keyBytes)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(derived)
	if err != nil {
		return nil, err
	}
	aead, err := newAEAD(block, randomNonces)
	return &sealer{aead: aead}, err
}

func (s *sealer) next() []byte {
	binary.BigEndian.PutUint64(s.nonce[4:], binary.BigEndian.Uint64(s.nonce[4:])+1)
	return s.nonce[:]
}

type frameWriter struct {
	w io.Writer
	*sealer
	buf []byte
}

// newFrameWriter writes a file's header to w, and returns the writer of its frames. name selects the format and the key.
func newFrameWriter(w io.Writer, name string, keys Keys) (*frameWriter, error) {
	format, randomNonces := formatOf(name), needsRandomNonces()
	if randomNonces {
		format |= randomNonceFlag
	}
	random := make([]byte, saltBytes+keyBytes)
	_, _ = rand.Read(random) // never fails
	salt, key, cluster := random[:saltBytes], random[saltBytes:], sha256.Sum256([]byte(keys.Cluster))
	head := slices.Concat(cluster[:], salt)
	for _, secret := range keys.secrets() {
		s, err := newSealer(secret, salt, "key", randomNonces)
		if err != nil {
			return nil, err
		}
		head = s.aead.Seal(head, s.next(), key, cluster[:])
	}
	b := binary.BigEndian.AppendUint16([]byte(magic), format)
	b = append(binary.BigEndian.AppendUint16(b, uint16(len(head))), head...)
	if _, err := w.Write(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))); err != nil {
		return nil, err
	}
	s, err := newSealer(key, salt, name, randomNonces)
	return &frameWriter{w: w, sealer: s}, err
}

// write encrypts content and writes it as one frame. An empty frame ends the file.
func (w *frameWriter) write(content []byte) error {
	w.buf = binary.BigEndian.AppendUint32(w.buf[:0], uint32(len(content)+w.aead.Overhead()))
	w.buf = w.aead.Seal(w.buf, w.next(), content, nil)
	_, err := w.w.Write(w.buf)
	return err
}

type frameReader struct {
	r      io.Reader
	name   string
	format uint16
	*sealer
	buf []byte

	randomNonces bool
}

// newFrameReader reads a file's header and decrypts its key. name is the name that the file was written with.
func newFrameReader(from io.Reader, name string, keys Keys) (*frameReader, *Fault) {
	r := &frameReader{r: from, name: name}
	head, f := r.head()
	if f != nil {
		return nil, f
	}
	cluster, salt, sealed := head[:sha256.Size], head[sha256.Size:][:saltBytes], head[sha256.Size+saltBytes:]
	if [sha256.Size]byte(cluster) != sha256.Sum256([]byte(keys.Cluster)) {
		return nil, fault(Foreign, "the file %q is of a cluster with another name", name)
	}
	for _, secret := range keys.secrets() {
		s, err := newSealer(secret, salt, "key", r.randomNonces)
		if err != nil {
			return nil, r.failed(err)
		}
		nonce := s.next()
		for one := range slices.Chunk(sealed, keyBytes+s.aead.Overhead()) {
			if key, err := s.aead.Open(nil, nonce, one, cluster); err == nil {
				r.sealer, err = newSealer(key, salt, name, r.randomNonces)
				return r, r.failed(err)
			}
		}
	}
	return nil, fault(Foreign, "the file %q was not written with a secret that this node has", name)
}

func (r *frameReader) head() ([]byte, *Fault) {
	if f := r.fill(prefixBytes); f != nil {
		return nil, f
	}
	prefix := slices.Clone(r.buf)
	r.format = binary.BigEndian.Uint16(prefix[len(magic):])
	r.randomNonces = r.format&randomNonceFlag != 0
	r.format &^= randomNonceFlag
	switch {
	case string(prefix[:len(magic)]) != magic || r.format == 0:
		return nil, r.damaged()
	case r.format > formatOf(r.name):
		return nil, fault(Newer, "the file %q has format %d, and this version reads up to %d", r.name, r.format, formatOf(r.name))
	}
	size := int(binary.BigEndian.Uint16(prefix[len(magic)+2:]))
	if f := r.fill(size + crc32.Size); f != nil {
		return nil, f
	}
	head := r.buf[:size]
	if size < sha256.Size+saltBytes || binary.BigEndian.Uint32(r.buf[size:]) != crc32.ChecksumIEEE(append(prefix, head...)) {
		return nil, r.damaged()
	}
	return head, nil
}

// read returns the content of the next frame, which is valid until the next call. It is empty at the end.
func (r *frameReader) read() ([]byte, *Fault) {
	if f := r.fill(4); f != nil {
		return nil, f
	}
	size := binary.BigEndian.Uint32(r.buf)
	if size > maxFrame {
		return nil, r.damaged()
	}
	if f := r.fill(int(size)); f != nil {
		return nil, f
	}
	content, err := r.aead.Open(r.buf[:0], r.next(), r.buf, nil)
	if err != nil {
		return nil, r.damaged()
	}
	return content, nil
}

// verify reads all frames only to authenticate them.
func (r *frameReader) verify(ctx context.Context) *Fault {
	for ctx.Err() == nil {
		if content, f := r.read(); f != nil || len(content) == 0 {
			return f
		}
	}
	return startEnded()
}

func (r *frameReader) fill(size int) *Fault {
	r.buf = slices.Grow(r.buf[:0], size)[:size]
	_, err := io.ReadFull(r.r, r.buf)
	return r.failed(err)
}

func (r *frameReader) damaged() *Fault { return fault(Damaged, "the file %q is damaged", r.name) }

// failed converts a read error into a fault. It returns nil if err is nil.
func (r *frameReader) failed(err error) *Fault {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fault(Damaged, "the file %q is cut short", r.name)
	}
	return unreadable(r.name, err)
}

// unreadable converts a disk error into a fault. It returns nil if err is nil.
func unreadable(name string, err error) *Fault {
	if err == nil {
		return nil
	}
	return fault(Damaged, "the file %q cannot be read: %v", name, err)
}
