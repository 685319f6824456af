package certs

import (
	"bytes"
	"encoding/binary"
	"hash"
	"unicode/utf16"
)

// encodedPassword holds a password in the byte encodings that the different keystore formats need.
type encodedPassword struct {
	narrow []byte // the password's raw bytes, for PKCS5
	wide   []byte // wide is big-endian UTF-16 followed by two zero bytes, for PKCS12. JKS omits the zero bytes.
}

// passwordEncodings returns the encodings of a password that the tool that wrote a keystore may have used. Callers
// try each encoding in turn.
func passwordEncodings(password string) []encodedPassword {
	all := []encodedPassword{encodePassword(password)}
	latin1 := make([]rune, len(password))
	for i := range len(password) {
		latin1[i] = rune(password[i])
	}
	switch {
	case password == "": // Some tools omit even the two terminating zero bytes of an empty password.
		all = append(all, encodedPassword{})
	// Java reads properties files as ISO 8859-1, as OpenSSL 1.0 does its arguments. The UTF-8 bytes of "ü" then
	// become "Ã¼".
	case string(latin1) != password:
		all = append(all, encodePassword(string(latin1)))
	}
	return all
}

func encodePassword(password string) encodedPassword {
	s := encodedPassword{narrow: []byte(password)}
	for _, unit := range utf16.Encode([]rune(password + "\x00")) {
		s.wide = binary.BigEndian.AppendUint16(s.wide, unit)
	}
	return s
}

// These are the purpose bytes of the PKCS12 key derivation: an encryption key, an IV or a MAC key.
const (
	forKey = 1
	forIV  = 2
	forMAC = 3
)

// derive derives `size` bytes from the password with the PKCS12 algorithm in appendix B of RFC 7292.
func (s encodedPassword) derive(h hash.Hash, purpose byte, salt []byte, rounds, size int) []byte {
	width := h.BlockSize()
	input := append(repeatToMultiple(salt, width), repeatToMultiple(s.wide, width)...)
	var out []byte
	for len(out) < size {
		sum := rehash(h, append(bytes.Repeat([]byte{purpose}, width), input...), rounds)
		out = append(out, sum...)
		addend := repeatToMultiple(sum, width)
		// Set each input block to block + addend + 1, as big-endian integers.
		for start := 0; start < len(input); start += width {
			carry := 1
			for i := width - 1; i >= 0; i-- {
				carry += int(input[start+i]) + int(addend[i])
				input[start+i], carry = byte(carry), carry>>8
			}
		}
	}
	return out[:size]
}

// repeatToMultiple repeats b until the length reaches the next multiple of `width`.
func repeatToMultiple(b []byte, width int) []byte {
	out := make([]byte, (len(b)+width-1)/width*width)
	for i := range out {
		out[i] = b[i%len(b)]
	}
	return out
}

// rehash applies the hash `rounds` times: first to data, and then to each previous result. It overwrites data.
func rehash(h hash.Hash, data []byte, rounds int) []byte {
	for range rounds {
		h.Reset()
		h.Write(data)
		data = h.Sum(data[:0])
	}
	return data
}
