package bin

import "hash/crc32"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// CRC32C returns the Castagnoli checksum of b, the one of record batches.
func CRC32C(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// UpdateCRC32C returns the checksum of the bytes summed in crc followed by b.
func UpdateCRC32C(crc uint32, b []byte) uint32 { return crc32.Update(crc, castagnoli, b) }

// CombineCRC32C returns the checksum of a followed by b, given that of a, that of
// b and the length of b, [0, 2^32) bytes. It takes about as long as reading 2 KiB.
//
// A checksum is the remainder of a polynomial over the two numbers; b behind a
// means a times x^(8 length) plus b. The inversions at both ends of each checksum
// cancel out.
func CombineCRC32C(a, b uint32, length int64) uint32 {
	for k := 0; length > 0; k, length = k+1, length>>8 {
		if digit := byte(length); digit != 0 {
			a = multiplyCRC(powersCRC[k][digit], a)
		}
	}
	return a ^ b
}

// powersCRC[k][n] is x^(8 n 256^k) modulo the polynomial, lowest power in the highest bit.
var powersCRC = func() (p [4][256]uint32) {
	const one = 1 << 31
	step := uint32(one >> 8) // x^8
	for k := range p {
		power := uint32(one)
		for n := range p[k] {
			p[k][n] = power
			power = multiplyCRC(power, step)
		}
		step = power
	}
	return p
}()

// multiplyCRC multiplies two polynomials modulo that of CRC32C. It uses masks, because branches on these bits cannot be predicted.
func multiplyCRC(a, b uint32) (product uint32) {
	for ; a != 0; a <<= 1 {
		product ^= b & -(a >> 31)
		b = b>>1 ^ crc32.Castagnoli&-(b&1)
	}
	return product
}
