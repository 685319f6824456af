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

// ACL is the metadata record that adds an access control entry.
type ACL struct{ access.Rule }

// RemoveACL is the metadata record that removes an access control entry.
type RemoveACL struct{ access.Rule }

// Mechanism is a SCRAM mechanism.
type Mechanism = credential.Mechanism

// These are the supported SCRAM mechanisms.
const (
	SCRAMSHA256 = credential.SCRAMSHA256
	SCRAMSHA512 = credential.SCRAMSHA512
)

// Credential is the metadata record that sets a user's SCRAM credential for one mechanism.
type Credential credential.Credential

// Stored returns the record as the credential.Credential that logins are checked against. It returns nil if c is
// nil.
func (c *Credential) Stored() *credential.Credential { return (*credential.Credential)(c) }

// String describes the credential without the values that would help to guess the password.
func (c *Credential) String() string { return c.Stored().String() }

// GoString returns the same text as String, so that %#v does not reveal the keys.
func (c *Credential) GoString() string { return c.String() }

// RemoveCredential is the metadata record that removes a user's SCRAM credential for one mechanism.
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
func (*ACL) Kind() Kind { return KindAccessRule }

// Kind implements Record.
func (*RemoveACL) Kind() Kind { return KindRemoveAccessRule }

// Kind implements Record.
func (*Credential) Kind() Kind { return KindCredential }

// Kind implements Record.
func (*RemoveCredential) Kind() Kind { return KindRemoveCredential }

func (*ACL) version() uint8              { return 1 }
func (*RemoveACL) version() uint8        { return 1 }
func (*Credential) version() uint8       { return 1 }
func (*RemoveCredential) version() uint8 { return 1 }

func (r *ACL) body(dst []byte) []byte       { return appendRule(dst, r.Rule) }
func (r *RemoveACL) body(dst []byte) []byte { return appendRule(dst, r.Rule) }

func decodeACL(_ uint8, r *bin.Reader) *ACL {
	return &ACL{Rule: decodeRule(r)}
}

func decodeRemoveACL(_ uint8, r *bin.Reader) *RemoveACL {
	return &RemoveACL{Rule: decodeRule(r)}
}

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
		r.Fail(fmt.Errorf("ACL %v: %w", rule, errValue))
	}
	return rule
}

// keyMax is the maximum length in bytes of a SCRAM salt or key.
const keyMax = 1 << 10

func (c *Credential) body(dst []byte) []byte {
	dst = bin.AppendString(dst, c.User, true)
	dst = bin.AppendUvarint(append(dst, byte(c.Mechanism)), uint32(c.Iterations))
	for _, b := range [][]byte{c.Salt, c.StoredKey, c.ServerKey} {
		dst = bin.AppendBytes(dst, b, true)
	}
	return dst
}

func decodeCredential(_ uint8, r *bin.Reader) *Credential {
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

func decodeRemoveCredential(_ uint8, r *bin.Reader) *RemoveCredential {
	return &RemoveCredential{User: text(r, textMax), Mechanism: mechanism(r)}
}

func mechanism(r *bin.Reader) Mechanism {
	m := Mechanism(r.Int8())
	if r.OK() && m != SCRAMSHA256 && m != SCRAMSHA512 {
		r.Fail(fmt.Errorf("%s: %w", m, errValue))
	}
	return m
}

// editRules returns the editable ACL set for the metadata entry being applied. All changes of an entry share one
// edit, because a snapshot adds many ACLs at once.
func (a *applier) editRules() *access.Edit {
	if a.rules == nil {
		a.rules = a.next.rules.Edit()
	}
	return a.rules
}

func (a *applier) applyACL(r *ACL) error {
	if !a.editRules().Add(r.Rule) {
		return fmt.Errorf("ACL %v: %w", r.Rule, errDuplicate)
	}
	return nil
}

func (a *applier) applyRemoveACL(r *RemoveACL) error {
	if !a.editRules().Remove(r.Rule) {
		return fmt.Errorf("ACL %v: %w", r.Rule, errUnknown)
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

// isSameSecurity reports whether two images have the same ACLs and credentials.
func isSameSecurity(from, to *Image) bool {
	return (from.rules == to.rules || slices.Equal(slices.Collect(from.rules.All()), slices.Collect(to.rules.All()))) &&
		slices.EqualFunc(from.Credentials(), to.Credentials(), func(a, b *Credential) bool {
			return a == b || bytes.Equal(a.body(nil), b.body(nil))
		})
}

// Permissions combines an image's ACLs with the broker's authorization settings.
type Permissions struct {
	Image        *Image
	SuperUsers   []kafka.Principal
	AllowIfNoACL bool // AllowIfNoACL allows everyone to use a resource that has no ACL.
}

// Authorize returns the verdict on the request q, which is Allowed or Refused. `explain` evaluates the ACLs, as
// Rules.Explain does.
func (p Permissions) Authorize(q access.Request, explain func(*access.Rules, access.Request) access.Verdict) access.Verdict {
	if slices.Contains(p.SuperUsers, q.Principal) {
		return access.Verdict{Decision: access.Allowed}
	}
	v := explain(p.Image.Rules(), q)
	if v.Decision == access.NoACL {
		if v.Decision = access.Refused; p.AllowIfNoACL {
			v.Decision = access.Allowed
		}
	}
	return v
}
