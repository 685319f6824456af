package certs

import (
	"bytes"
	"crypto/sha1"
	"crypto/subtle"
	"slices"
)

// These are the tags of the entry types in a JKS file.
const (
	jksKey     = 1
	jksTrusted = 2
)

// readJKS parses a JKS file: a magic number, a version, the entries, and a hash over all of these and the password.
// As in Java, the hash is not verified if the password is empty.
func readJKS(data []byte, password string) (binaryStore, error) {
	r := jksReader{rest: data[4:]}
	r.version = r.number(4)
	var s binaryStore
	for n := r.number(4); n > 0 && !r.damaged; n-- {
		r.entry(&s)
	}
	signed := data[:len(data)-len(r.rest)]
	sum := r.take(sha1.Size)
	fits := func(s encodedPassword) bool { return bytes.Equal(sum, jksHash(s, []byte("Mighty Aphrodite"), signed)) }
	if r.damaged || r.version != 1 && r.version != 2 || password != "" && !slices.ContainsFunc(passwordEncodings(password), fits) {
		return binaryStore{}, errPassword
	}
	return s, nil
}

// jksReader reads the fields of a JKS file. After the first malformed field, `damaged` is set and all reads return
// zero values.
type jksReader struct {
	rest    []byte
	version uint64
	damaged bool
}

func (r *jksReader) take(n uint64) (b []byte) {
	if r.damaged = r.damaged || n > uint64(len(r.rest)); r.damaged {
		return nil
	}
	b, r.rest = r.rest[:n], r.rest[n:]
	return b
}

func (r *jksReader) number(size uint64) uint64 { return bigEndian(r.take(size)) }

func (r *jksReader) certificate() []byte {
	if r.version == 2 {
		r.take(r.number(2)) // Skip the certificate type, "X.509".
	}
	return r.take(r.number(4))
}

func (r *jksReader) entry(s *binaryStore) {
	kind := r.number(4)
	r.take(r.number(2)) // Skip the alias.
	r.take(8)           // Skip the creation time.
	switch kind {
	case jksKey:
		locked := r.take(r.number(4))
		s.keys = append(s.keys, func(password string) ([]byte, error) { return unlockJKS(locked, password) })
		for i, n := uint64(0), r.number(4); i < n && !r.damaged; i++ {
			der := r.certificate()
			s.chains = append(s.chains, der)
			if i == 0 {
				s.leaves = append(s.leaves, der)
			}
		}
	case jksTrusted:
		s.trusted = append(s.trusted, r.certificate())
	default:
		r.damaged = true
	}
}

// unlockJKS decrypts a private key in JKS format. The data consists of a salt, the key XORed with a chain of SHA-1
// hashes, and a hash of the plaintext key.
func unlockJKS(locked []byte, password string) ([]byte, error) {
	info, err := readSequence(locked)
	data := info.at(1).octets()
	if err != nil || len(data) < 2*sha1.Size {
		return nil, errMalformed
	}
	salt, hidden, sum := data[:sha1.Size], data[sha1.Size:len(data)-sha1.Size], data[len(data)-sha1.Size:]
	for _, s := range passwordEncodings(password) {
		key := make([]byte, len(hidden))
		for at, pad := 0, salt; at < len(key); at += sha1.Size {
			pad = jksHash(s, pad)
			subtle.XORBytes(key[at:], hidden[at:], pad)
		}
		if bytes.Equal(sum, jksHash(s, key)) {
			return key, nil
		}
	}
	return nil, errPassword
}

func jksHash(s encodedPassword, parts ...[]byte) []byte {
	h := sha1.New()
	h.Write(bytes.TrimSuffix(s.wide, []byte{0, 0}))
	for _, p := range parts {
		h.Write(p)
	}
	return h.Sum(nil)
}
