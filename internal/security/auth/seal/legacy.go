package seal

import (
	"slices"

	"holdfast/internal/security/auth"
)

// chunks is the recordLayer of the legacy channel.
type chunks struct {
	channel *auth.Channel
	plain   []byte // decrypted, and not read yet
}

func (c *chunks) seal(dst, plain []byte) ([]byte, error) {
	for chunk := range slices.Chunk(plain, auth.ChunkMax) {
		dst = c.channel.Seal(dst, chunk)
	}
	return dst, nil
}

func (c *chunks) open(p, in []byte) (n, used int, err error) {
	if len(c.plain) == 0 {
		var plain []byte
		if plain, used, err = c.channel.Open(p, in); len(plain) <= len(p) {
			return len(plain), used, err // It was decrypted directly into p.
		}
		c.plain = plain
	}
	n = copy(p, c.plain)
	c.plain = c.plain[n:]
	return n, used, nil
}
