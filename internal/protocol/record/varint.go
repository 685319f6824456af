package record

import "encoding/binary"

// badPos is the position after a varint that could not be read. Every reader
// answers it with itself, so that a walk checks once per record and not once
// per number.
const badPos = -1

// varint reads a zigzag number of at most 32 bits at p and returns the position
// after it, or badPos.
func varint(b []byte, p int) (int32, int) {
	v, p := varlong(b, p)
	if v != int64(int32(v)) {
		return 0, badPos
	}
	return int32(v), p
}

// varlong is varint for 64 bits. Numbers of one and two bytes are read without a loop:
// nearly all are such, and of small records little else is looked at.
func varlong(b []byte, p int) (int64, int) {
	if uint(p) >= uint(len(b)) {
		return 0, badPos
	}
	u, n := uint64(b[p]), 1
	if u >= 0x80 {
		if p+1 < len(b) && b[p+1] < 0x80 {
			u, n = u&0x7f|uint64(b[p+1])<<7, 2
		} else if u, n = binary.Uvarint(b[p:]); n <= 0 {
			return 0, badPos
		}
	}
	return int64(u>>1) ^ -int64(u&1), p + n
}

func appendVarint(dst []byte, v int64) []byte {
	return binary.AppendUvarint(dst, uint64(v)<<1^uint64(v>>63))
}
