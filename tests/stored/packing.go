package main

import (
	"bytes"
	"compress/gzip"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
)

// A snapshot has over 100 kB even without entries, and is always encrypted, so it does not compress. A recording therefore has
// the frames' contents in plain text, and compressed. The head and the authentication tags stay as the release has written
// them, so a node accepts the unpacked file only if every byte is the release's. Package datadir describes the format.
const (
	snapshotFile = "entries"
	packedFile   = "entries.gz"
)

func packSnapshot(dir string) error {
	snapshot, err := os.ReadFile(filepath.Join(dir, snapshotFile))
	if err != nil {
		return err
	}
	if err := toggleEncryption(snapshot); err != nil {
		return err
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(snapshot)
	if err := errors.Join(err, w.Close(), os.WriteFile(filepath.Join(dir, packedFile), packed.Bytes(), 0o644)); err != nil {
		return err
	}
	return os.Remove(filepath.Join(dir, snapshotFile))
}

// toggleEncryption decrypts the frames of a snapshot in place, or encrypts them again. In GCM both are the same operation.
func toggleEncryption(snapshot []byte) error {
	const (
		prefixBytes   = len("peercache\n") + 2 + 2
		checksumBytes = 4
		lengthBytes   = 4
		tagBytes      = 16
	)
	headBytes := int(binary.BigEndian.Uint16(snapshot[prefixBytes-2:]))
	gcm, err := cipherOfFrames(snapshot[prefixBytes:][:headBytes])
	if err != nil {
		return err
	}
	frames := snapshot[prefixBytes+headBytes+checksumBytes:]
	for number := uint64(1); len(frames) > 0; number++ {
		size := binary.BigEndian.Uint32(frames)
		content := frames[lengthBytes:][:size-tagBytes]
		copy(content, gcm.Seal(nil, nonceOf(number), content, nil))
		frames = frames[lengthBytes+size:]
	}
	return nil
}

// cipherOfFrames unseals the file's key in a head.
func cipherOfFrames(head []byte) (cipher.AEAD, error) {
	clusterHash, salt, sealedKey := head[:32], head[32:64], head[64:]
	folderKey, err := hkdf.Key(sha256.New, secret[:], nil, "peercache data folder", 32)
	if err != nil {
		return nil, err
	}
	gcm, err := deriveCipher(folderKey, salt, "key")
	if err != nil {
		return nil, err
	}
	fileKey, err := gcm.Open(nil, nonceOf(1), sealedKey, clusterHash)
	if err != nil {
		return nil, err
	}
	return deriveCipher(fileKey, salt, snapshotFile)
}

func deriveCipher(key, salt []byte, purpose string) (cipher.AEAD, error) {
	derived, err := hkdf.Key(sha256.New, key, salt, "peercache "+purpose, 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(derived)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

func nonceOf(number uint64) []byte { return binary.BigEndian.AppendUint64(make([]byte, 4), number) }
