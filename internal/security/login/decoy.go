package login

import (
	"crypto/hmac"
	"crypto/sha256"

	"holdfast/internal/security/credential"
)

// Decoy generates fake SCRAM credentials for users that do not exist. The credentials look like real ones and are
// the same on every attempt, so a client cannot learn which user names exist.
type Decoy struct {
	// Key is the HMAC key from which fake credentials are derived. It must be the same on all brokers of a cluster
	// and across restarts.
	Key [32]byte
	// Iterations and SaltSize should match the credentials of most real users.
	Iterations int
	SaltSize   int
}

// These are the iteration count and the salt size that Apache Kafka's tools use for new credentials.
const (
	usualIterations = 4096
	usualSalt       = 26
)

// Imitate sets Iterations and SaltSize to the most common combination among the given real credentials.
func (d *Decoy) Imitate(all []*credential.Credential) {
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

// credential returns the fake credential for a user that does not exist. No password matches this credential.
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
