package meta

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/security/credential"
)

// AccessRule adds a rule about who may do what.
type AccessRule struct{ access.Rule }

// RemoveAccessRule ends one.
type RemoveAccessRule struct{ access.Rule }

// Mechanism is a way to prove a password.
type Mechanism = credential.Mechanism

// The mechanisms.
const (
	SCRAMSHA256 = credential.SCRAMSHA256
	SCRAMSHA512 = credential.SCRAMSHA512
)

// Credential sets a user's credential for one mechanism.
type Credential credential.Credential

// Stored is what passwords are checked against; nil for nil.
func (c *Credential) Stored() *credential.Credential { return (*credential.Credential)(c) }

// String leaves out what would help to guess the password.
func (c *Credential) String() string { return c.Stored().String() }

// GoString is String: %#v prints no key either.
func (c *Credential) GoString() string { return c.String() }

// RemoveCredential ends a user's credential for one mechanism.
type RemoveCredential struct {
	User      string
	Mechanism Mechanism
}

type credentialKey struct {
	user      string
	mechanism Mechanism
}

func (k credentialKey) compare(other credentialKey) int {
	return cmp.Or(strings.Compare(k.user, other.user), cmp.Compare(k.mechanism, other.mechanism))
}

// Kind implements Record.
func (*AccessRule) Kind() Kind { return KindAccessRule }

// Kind implements Record.
func (*RemoveAccessRule) Kind() Kind { return KindRemoveAccessRule }

// Kind implements Record.
func (*Credential) Kind() Kind { return KindCredential }

// Kind implements Record.
func (*RemoveCredential) Kind() Kind { return KindRemoveCredential }

func (*AccessRule) version() uint8       { return 1 }
func (*RemoveAccessRule) version() uint8 { return 1 }
func (*Credential) version() uint8       { return 1 }
func (*RemoveCredential) version() uint8 { return 1 }

func (r *AccessRule) body(dst []byte) []byte       { return appendRule(dst, r.Rule) }
func (r *RemoveAccessRule) body(dst []byte) []byte { return appendRule(dst, r.Rule) }

func appendRule(dst []byte, r access.Rule) []byte {
	dst = append(dst, byte(r.Resource), byte(r.Pattern), byte(r.Operation), byte(r.Permission))
	dst = bin.AppendString(dst, r.Name, true)
	dst = bin.AppendString(dst, string(r.Principal), true)
	return bin.AppendString(dst, r.Host, true)
}

func decodeRule(r *bin.Reader) access.Rule {
	rule := access.Rule{Resource: access.Resource(r.Int8()), Pattern: access.Pattern(r.Int8()),
		Operation: access.Operation(r.Int8()), Permission: access.Permission(r.Int8())}
	rule.Name, rule.Principal, rule.Host = text(r, textMax), kafka.Principal(text(r, textMax)), text(r, textMax)
	if r.OK() && !rule.IsValid() {
		r.Fail(fmt.Errorf("access rule %v: %w", rule, errValue))
	}
	return rule
}

// keyMax bounds salts and keys.
const keyMax = 1 << 10

func (c *Credential) body(dst []byte) []byte {
	dst = bin.AppendString(dst, c.User, true)
	dst = bin.AppendUvarint(append(dst, byte(c.Mechanism)), uint32(c.Iterations))
	for _, b := range [][]byte{c.Salt, c.StoredKey, c.ServerKey} {
		dst = bin.AppendBytes(dst, b, true)
	}
	return dst
}

func decodeCredential(r *bin.Reader) *Credential {
	c := &Credential{User: text(r, textMax), Mechanism: mechanism(r), Iterations: int(bounded(r, 1<<30))}
	for _, b := range []*[]byte{&c.Salt, &c.StoredKey, &c.ServerKey} {
		*b = bytes.Clone(r.Bytes(true))
		if len(*b) > keyMax {
			r.Fail(errValue)
		}
	}
	return c
}

func (c *RemoveCredential) body(dst []byte) []byte {
	return append(bin.AppendString(dst, c.User, true), byte(c.Mechanism))
}

func mechanism(r *bin.Reader) Mechanism {
	m := Mechanism(r.Int8())
	if r.OK() && m != SCRAMSHA256 && m != SCRAMSHA512 {
		r.Fail(fmt.Errorf("%s: %w", m, errValue))
	}
	return m
}

// editRules is the next set of rules while the entry is applied. A snapshot brings many at
// once.
func (a *applier) editRules() *access.Edit {
	if a.rules == nil {
		a.rules = a.next.rules.Edit()
	}
	return a.rules
}

func (a *applier) applyAccessRule(r *AccessRule) error {
	if !a.editRules().Add(r.Rule) {
		return fmt.Errorf("access rule %v: %w", r.Rule, errDuplicate)
	}
	return nil
}

func (a *applier) applyRemoveAccessRule(r *RemoveAccessRule) error {
	if !a.editRules().Remove(r.Rule) {
		return fmt.Errorf("access rule %v: %w", r.Rule, errUnknown)
	}
	return nil
}

func (a *applier) applyCredential(c *Credential) error {
	if c.User == "" {
		return fmt.Errorf("credential without a user: %w", errValue)
	}
	a.next.credentials = ordered.Set(a.next.credentials, credentialKey{c.User, c.Mechanism}, c)
	a.security = true
	return nil
}

func (a *applier) applyRemoveCredential(c *RemoveCredential) error {
	if a.next.Credential(c.User, c.Mechanism) == nil {
		return fmt.Errorf("%s of user %q: %w", c.Mechanism, c.User, errUnknown)
	}
	a.next.credentials = ordered.Delete(a.next.credentials, credentialKey{c.User, c.Mechanism})
	a.security = true
	return nil
}

// isSameSecurity compares the rules and credentials of two images.
func isSameSecurity(from, to *Image) bool {
	return (from.rules == to.rules || slices.Equal(slices.Collect(from.rules.All()), slices.Collect(to.rules.All()))) &&
		slices.EqualFunc(from.Credentials(), to.Credentials(), func(a, b *Credential) bool {
			return a == b || bytes.Equal(a.body(nil), b.body(nil))
		})
}

// Permissions are the rules of an image, with the broker's settings that go with them.
type Permissions struct {
	Image       *Image
	SuperUsers  []kafka.Principal
	OpenUnruled bool // everybody may use what no rule names
}

// Allow reports whether the answer to q is yes. decide is Rules.Decide or Rules.DecideAnywhere.
func (p Permissions) Allow(q access.Question, decide func(*access.Rules, access.Question) access.Answer) bool {
	if slices.Contains(p.SuperUsers, q.Principal) {
		return true
	}
	q.Networks = p.Image.FeatureLevel() >= LevelDeletion
	answer := decide(p.Image.Rules(), q)
	return answer == access.Allowed || answer == access.Unruled && p.OpenUnruled
}
