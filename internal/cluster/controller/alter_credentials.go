package controller

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// These constants limit SCRAM users and their credentials.
const (
	CredentialStep = 1_000   // CredentialStep is the maximum number of credential changes in one command.
	CredentialsMax = 100_000 // CredentialsMax is the maximum number of credentials in the cluster. A user has up to two.
	UserBytesMax   = 255     // UserBytesMax is the maximum length of a user name in bytes.
	IterationsMin  = 4_096
	// IterationsMax limits the cost of a login. SCRAM clients run the iterations, and for PLAIN the broker does.
	IterationsMax = 16_384
	saltBytesMax  = 1_024
)

// AlterCredentials is the command that sets and deletes SCRAM credentials. The changes of each user are applied
// atomically, independently of other users.
type AlterCredentials struct {
	Set    []NewCredential `json:"Set"`
	Delete []CredentialRef `json:"Delete"`
}

// NewCredential is a SCRAM credential that replaces the user's existing credential for the same mechanism.
type NewCredential struct {
	User       string         `json:"User"`
	Mechanism  meta.Mechanism `json:"Mechanism"`
	Iterations int            `json:"Iterations"`
	Salt       SecretBytes    `json:"Salt"`
	StoredKey  SecretBytes    `json:"StoredKey"`
	ServerKey  SecretBytes    `json:"ServerKey"`
}

// CredentialRef names a user's credential for one mechanism.
type CredentialRef struct {
	User      string         `json:"User"`
	Mechanism meta.Mechanism `json:"Mechanism"`
}

// SecretBytes holds a salt or key that would help to guess a password. Only the codec sees the bytes; logs and
// errors show just the length.
type SecretBytes []byte

// String returns only the number of bytes, never the contents.
func (h SecretBytes) String() string { return fmt.Sprintf("(%d bytes)", len(h)) }

// GoString returns the same text as String, so that %#v does not reveal the bytes.
func (h SecretBytes) GoString() string { return h.String() }

// Format prints the result of String for every verb, so that %x and %d do not reveal the bytes.
func (h SecretBytes) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte(h.String())) }

// UserResult is the outcome of one user's credential changes.
type UserResult struct {
	User    string          `json:"User"`
	Code    kafka.ErrorCode `json:"Code"`
	Message string          `json:"Message"`
}

func (c AlterCredentials) decide(d *decision) (Reply, error) {
	if n := len(c.Set) + len(c.Delete); n > CredentialStep {
		return Reply{}, refuse(kafka.ErrPolicyViolation, "%d changes of users in one request, at most %d", n, CredentialStep)
	}
	users, count := c.byUser(), d.image.CredentialCount()
	var reply Reply
	for _, u := range users {
		result := UserResult{User: u.name}
		records, more, err := d.alterUser(u, count)
		if err != nil {
			result.Code, result.Message = err.Code, err.Message
		} else {
			count += more
			d.emit(records...)
		}
		reply.Users = append(reply.Users, result)
	}
	return reply, nil
}

// userChange collects the credential changes that a command requests for one user.
type userChange struct {
	name   string
	set    []*NewCredential
	delete []meta.Mechanism
}

// byUser groups the changes by user, in the order in which the users first appear.
func (c AlterCredentials) byUser() (users []*userChange) {
	known := map[string]*userChange{}
	of := func(name string) *userChange {
		if known[name] == nil {
			known[name] = &userChange{name: name}
			users = append(users, known[name])
		}
		return known[name]
	}
	for _, x := range c.Delete {
		u := of(x.User)
		u.delete = append(u.delete, x.Mechanism)
	}
	for i := range c.Set {
		u := of(c.Set[i].User)
		u.set = append(u.set, &c.Set[i])
	}
	return users
}

// alterUser returns the metadata records for one user's changes. `more` is the net change in the number of
// credentials.
func (d *decision) alterUser(u *userChange, count int) (records []meta.Record, more int, refused *Error) {
	if refused := checkUserName(u.name, len(u.set) > 0); refused != nil {
		return nil, 0, refused
	}
	var named []meta.Mechanism
	for _, m := range u.delete {
		if refused := checkMechanism(m, &named); refused != nil {
			return nil, 0, refused
		}
		if d.image.Credential(u.name, m) == nil {
			return nil, 0, refuse(kafka.ErrResourceNotFound, "user %q has no password for %s", clip(u.name), m)
		}
		records = append(records, &meta.RemoveCredential{User: u.name, Mechanism: m})
		more--
	}
	for _, c := range u.set {
		if refused := checkMechanism(c.Mechanism, &named); refused != nil {
			return nil, 0, refused
		}
		if refused := c.check(); refused != nil {
			return nil, 0, refused
		}
		if d.image.Credential(u.name, c.Mechanism) == nil {
			more++
		}
		records = append(records, &meta.Credential{User: u.name, Mechanism: c.Mechanism, Iterations: c.Iterations,
			Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey})
	}
	if more > 0 && count+more > CredentialsMax {
		return nil, 0, refuse(kafka.ErrPolicyViolation, "the cluster has %d passwords of users, at most %d", count, CredentialsMax)
	}
	return records, more, nil
}

// checkUserName rejects a user name with which no client could log in. If credentials are only deleted (`set` is
// false), any non-empty name is accepted.
func checkUserName(name string, set bool) *Error {
	const code = kafka.ErrUnacceptableCredential
	switch {
	case name == "":
		return refuse(code, "the name of the user is missing")
	case !set:
		return nil
	case len(name) > UserBytesMax:
		return refuse(code, "the name of the user has %d bytes, at most %d", len(name), UserBytesMax)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return refuse(code, "the user name %q has a line break or another control character, with which clients cannot log in",
			clip(name))
	case "User:"+name == string(kafka.Anonymous):
		return refuse(code, "%s stands for all clients that have not logged in", name)
	}
	return nil
}

// checkMechanism rejects an unknown SCRAM mechanism, and a mechanism that the command changes twice for the same
// user.
func checkMechanism(m meta.Mechanism, named *[]meta.Mechanism) *Error {
	if m != meta.SCRAMSHA256 && m != meta.SCRAMSHA512 {
		return refuse(kafka.ErrUnsupportedSaslMechanism, "%s is unknown; expected %s or %s", m, meta.SCRAMSHA256, meta.SCRAMSHA512)
	}
	if slices.Contains(*named, m) {
		return refuse(kafka.ErrDuplicateResource, "one request can change the password for %s only once", m)
	}
	*named = append(*named, m)
	return nil
}

func (c *NewCredential) check() *Error {
	const code = kafka.ErrUnacceptableCredential
	size := map[meta.Mechanism]int{meta.SCRAMSHA256: 32, meta.SCRAMSHA512: 64}[c.Mechanism]
	switch {
	case c.Iterations < IterationsMin:
		return refuse(code, "%d iterations are too few; expected %d to %d", c.Iterations, IterationsMin, IterationsMax)
	case c.Iterations > IterationsMax:
		return refuse(code, "%d iterations are too many; expected %d to %d", c.Iterations, IterationsMin, IterationsMax)
	case len(c.Salt) == 0 || len(c.Salt) > saltBytesMax:
		return refuse(code, "the salt has %d bytes; expected 1 to %d", len(c.Salt), saltBytesMax)
	case len(c.StoredKey) != size || len(c.ServerKey) != size:
		return refuse(code, "the keys for %s have %d and %d bytes; expected %d", c.Mechanism, len(c.StoredKey), len(c.ServerKey), size)
	}
	return nil
}
