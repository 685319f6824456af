package auth

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"errors"

	"holdfast/internal/platform/invariant"
)

// This file is the legacy channel, for brokers of releases without TLS. It is a row of chunks in each direction:
//
//	length   4 bytes, big endian: how much follows, 17 to ChunkMax + 16
//	sealed   AES-256-GCM of 1 to ChunkMax bytes, with its tag of 16 at the end
//
// The nonce is the number of the chunk and is not sent. A changed length leaves
// other bytes to open, and they do not open.
const (
	// ChunkMax is the most that is sealed as one, in bytes.
	ChunkMax = 64 << 10
	// ChunkHead is the length before it.
	ChunkHead = 4
	// SealedMax is the longest chunk as it is sent.
	SealedMax = ChunkHead + ChunkMax + tagBytes

	tagBytes = 16
	keyBytes = 32
)

// keyChunks is for how many chunks a key is good: 64 GiB at most, a sixth of what TLS
// 1.3 lets a key of AES-GCM protect.
const keyChunks = 1 << 20

// ErrAltered says that bytes are not what the other broker has sent next.
var ErrAltered = errors.New("the data is not what the other broker sent: it was changed, repeated or lost on the way")

// Channel protects what two brokers say after their proofs: nobody on the way can
// read it, and it opens only as it was sealed, once and in its order. The end of a
// connection is not protected: whoever reads has to know when something is whole.
// Seal and Open do not touch each other.
type Channel struct{ out, in lane }

// lane is one direction.
type lane struct {
	aead   cipher.AEAD
	key    [keyBytes]byte
	chunks uint64 // under this key
	broken bool
	nonce  [12]byte // of the last chunk; a local one would be allocated for each
}

// key is that of what one side says on this connection.
func (t transcript) key(s Secret, from role) [keyBytes]byte {
	key, err := hkdf.Key(sha256.New, s.key, nil, "keys of a "+string(t.bytes(from)), keyBytes)
	invariant.Check(err == nil, "key of a channel: %v", err)
	return [keyBytes]byte(key)
}

func newLane(key [keyBytes]byte) lane {
	block, err := aes.NewCipher(key[:])
	invariant.Check(err == nil, "cipher of a channel: %v", err)
	aead, err := cipher.NewGCM(block)
	invariant.Check(err == nil, "mode of a channel: %v", err)
	return lane{aead: aead, key: key}
}

// next is the nonce of the next chunk. Both ends count, so that they change to the
// next key at the same chunk without a word.
func (l *lane) next() []byte {
	if l.chunks == keyChunks {
		key, err := hkdf.Expand(sha256.New, l.key[:], "next", keyBytes)
		invariant.Check(err == nil, "next key of a channel: %v", err)
		*l = newLane([keyBytes]byte(key))
	}
	binary.BigEndian.PutUint64(l.nonce[4:], l.chunks)
	l.chunks++
	return l.nonce[:]
}

// Seal appends plain, 1 to ChunkMax bytes, to dst as one chunk. plain may stand
// where its sealed bytes will, ChunkHead after the end of dst.
func (c *Channel) Seal(dst, plain []byte) []byte {
	invariant.Check(len(plain) > 0 && len(plain) <= ChunkMax, "a chunk of %d bytes", len(plain))
	nonce := c.out.next()
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(plain)+tagBytes))
	return c.out.aead.Seal(dst, nonce, plain, nil)
}

// Open decrypts the first chunk of b, and returns how many bytes of b that took: none while the chunk is incomplete.
// plain is at the start of dst if it fits there, which saves a copy, and otherwise in b. After ErrAltered, every call fails.
func (c *Channel) Open(dst, b []byte) (plain []byte, used int, err error) {
	if c.in.broken {
		return nil, 0, ErrAltered
	}
	if len(b) < ChunkHead {
		return nil, 0, nil
	}
	size := binary.BigEndian.Uint32(b)
	if size <= tagBytes || size > ChunkMax+tagBytes {
		c.in.broken = true
		return nil, 0, ErrAltered
	}
	if used = ChunkHead + int(size); len(b) < used {
		return nil, 0, nil
	}
	if int(size)-tagBytes > len(dst) {
		dst = b[ChunkHead:]
	}
	nonce := c.in.next()
	if plain, err = c.in.aead.Open(dst[:0], nonce, b[ChunkHead:used], nil); err != nil {
		c.in.broken = true
		return nil, 0, ErrAltered
	}
	return plain, used, nil
}
