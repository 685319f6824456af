package certs

import (
	"bytes"
	"encoding/binary"
	"hash"
	"unicode/utf16"
)

// spelling is a password as bytes. The formats disagree on which.
type spelling struct {
	narrow []byte // for PKCS5
	wide   []byte // UTF-16 and two zeros, for PKCS12; JKS leaves the zeros out
}

// spellings are the ways in which the writer of a file may have understood a password.
func spellings(password string) []spelling {
	all := []spelling{spell(password)}
	latin1 := make([]rune, len(password))
	for i := range len(password) {
		latin1[i] = rune(password[i])
	}
	switch {
	case password == "": // some write not even the zeros
		all = append(all, spelling{})
	case string(latin1) != password: // Java reads properties as ISO 8859-1, and OpenSSL 1.0 its arguments: ü is Ã¼
		all = append(all, spell(string(latin1)))
	}
	return all
}

func spell(password string) spelling {
	s := spelling{narrow: []byte(password)}
	for _, unit := range utf16.Encode([]rune(password + "\x00")) {
		s.wide = binary.BigEndian.AppendUint16(s.wide, unit)
	}
	return s
}

// What PKCS12 derives bytes for.
const (
	forKey = 1
	forIV  = 2
	forMAC = 3
)

// derive makes size bytes of a password as in appendix B of RFC 7292.
func (s spelling) derive(h hash.Hash, purpose byte, salt []byte, rounds, size int) []byte {
	width := h.BlockSize()
	input := append(fill(salt, width), fill(s.wide, width)...)
	var out []byte
	for len(out) < size {
		sum := rehash(h, append(bytes.Repeat([]byte{purpose}, width), input...), rounds)
		out = append(out, sum...)
		addend := fill(sum, width)
		for start := 0; start < len(input); start += width { // each block becomes block + addend + 1
			carry := 1
			for i := width - 1; i >= 0; i-- {
				carry += int(input[start+i]) + int(addend[i])
				input[start+i], carry = byte(carry), carry>>8
			}
		}
	}
	return out[:size]
}

// fill repeats b up to the next multiple of width.
func fill(b []byte, width int) []byte {
	out := make([]byte, (len(b)+width-1)/width*width)
	for i := range out {
		out[i] = b[i%len(b)]
	}
	return out
}

// rehash hashes data, then the hash, and so on. It overwrites data.
func rehash(h hash.Hash, data []byte, rounds int) []byte {
	for range rounds {
		h.Reset()
		h.Write(data)
		data = h.Sum(data[:0])
	}
	return data
}
