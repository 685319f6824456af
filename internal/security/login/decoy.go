package login

import (
	"crypto/hmac"
	"crypto/sha256"

	"holdfast/internal/security/credential"
)

// Decoy makes credentials for users that do not exist. They look like those of real ones and
// are the same at each try, so that nobody learns which names exist.
type Decoy struct {
	// Key is the same on every broker of a cluster and after each start.
	Key [32]byte
	// Iterations and SaltSize are what the credentials of most users have.
	Iterations int
	SaltSize   int
}

// What Apache Kafka's tools give to new credentials.
const (
	usualIterations = 4096
	usualSalt       = 26
)

// Like sets the form of the decoys to what most of the credentials have.
func (d *Decoy) Like(all []*credential.Credential) {
	type form struct{ iterations, salt int }
	count := map[form]int{}
	best, most := form{usualIterations, usualSalt}, 0
	for _, c := range all {
		f := form{c.Iterations, len(c.Salt)}
		if count[f]++; count[f] > most {
			best, most = f, count[f]
		}
	}
	d.Iterations, d.SaltSize = best.iterations, best.salt
}

// credential is what a user that does not exist seems to have. No password fits it.
func (d *Decoy) credential(name string, m credential.Mechanism) *credential.Credential {
	c := &credential.Credential{User: name, Mechanism: m, Iterations: d.Iterations}
	if c.Iterations == 0 {
		c.Iterations = usualIterations
	}
	size := d.SaltSize
	if size == 0 {
		size = usualSalt
	}
	c.Salt = d.derive("salt", name, m, size)
	c.StoredKey = d.derive("stored key", name, m, hashOf(m)().Size())
	c.ServerKey = d.derive("server key", name, m, hashOf(m)().Size())
	return c
}

func (d *Decoy) derive(what, name string, m credential.Mechanism, size int) []byte {
	var out []byte
	for block := byte(0); len(out) < size; block++ {
		mac := hmac.New(sha256.New, d.Key[:])
		mac.Write([]byte{block, byte(m)})
		mac.Write([]byte(what + "\x00" + name))
		out = mac.Sum(out)
	}
	return out[:size]
}
