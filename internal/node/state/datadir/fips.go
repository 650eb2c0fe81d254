package datadir

import (
	"crypto/aes"
	"crypto/cipher"
	"slices"
)

// With GODEBUG=fips140=only, Go's AES-GCM encrypts only with random nonces. A process in that mode writes a variant of
// each format, in which every ciphertext begins with its nonce and authenticates the frame's number. All processes read
// both variants.

// randomNonceFlag is set in the format number of a file that was written with random nonces, as FIPS mode requires.
const randomNonceFlag = 0x4000

// needsRandomNonces reports whether Go refuses nonces that the caller chooses.
func needsRandomNonces() bool {
	block, _ := aes.NewCipher(noSecret()) // it fails only for a wrong length
	_, err := cipher.NewGCM(block)
	return err != nil
}

// newAEAD returns AES-GCM that takes a frame's number in place of the nonce.
func newAEAD(block cipher.Block, randomNonces bool) (cipher.AEAD, error) {
	if !randomNonces && !needsRandomNonces() {
		return cipher.NewGCM(block)
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if randomNonces {
		return randomNonceGCM{aead}, err
	}
	return numberedOpener{aead}, err
}

type randomNonceGCM struct{ cipher.AEAD }

func (g randomNonceGCM) Seal(dst, number, content, additional []byte) []byte {
	return g.AEAD.Seal(dst, nil, content, slices.Concat(number, additional))
}

func (g randomNonceGCM) Open(dst, number, sealed, additional []byte) ([]byte, error) {
	return g.AEAD.Open(dst, nil, sealed, slices.Concat(number, additional))
}

// numberedOpener lets a process in FIPS mode decrypt frames whose nonce is the frame's number. It cannot encrypt them.
type numberedOpener struct{ cipher.AEAD }

func (o numberedOpener) Overhead() int { return sealBytes }

func (o numberedOpener) Open(dst, number, sealed, additional []byte) ([]byte, error) {
	return o.AEAD.Open(dst, nil, slices.Concat(number, sealed), additional)
}
