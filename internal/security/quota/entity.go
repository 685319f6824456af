package quota

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"
)

// Scope says whether one component of a quota entity is absent, the default, or a specific name.
type Scope uint8

// These are the scopes of a quota entity's component.
const (
	Absent  Scope = iota // The entity does not have this component.
	Default              // the default for all names without a quota of their own
	Named
)

// Name is one component of a quota entity: a user, a client id or an IP address.
type Name struct {
	Scope Scope  `json:"Scope"`
	Text  string `json:"Text"` // set only if Scope is Named
}

// Everybody returns the default entity name, which covers all names that have no quota of their own.
func Everybody() Name { return Name{Scope: Default} }

// Only returns the Name of one specific user, client id or IP address.
func Only(text string) Name { return Name{Scope: Named, Text: text} }

// Entity identifies the clients that a quota applies to: a user, a client id, both together, or an IP address.
type Entity struct {
	User     Name `json:"User"`
	ClientID Name `json:"ClientID"`
	IP       Name `json:"IP"`
}

// These are the entity type names in Kafka's protocol.
const (
	TypeUser     = "user"
	TypeClientID = "client-id"
	TypeIP       = "ip"
)

// Types returns the names of all quota entity types.
func Types() []string { return []string{TypeUser, TypeClientID, TypeIP} }

// Part returns a pointer to the entity's component of the given entity type, or nil if the type is unknown.
func (e *Entity) Part(kind string) *Name {
	switch kind {
	case TypeUser:
		return &e.User
	case TypeClientID:
		return &e.ClientID
	case TypeIP:
		return &e.IP
	}
	return nil
}

// Compare defines the sort order of entities. IP entities come last, and defaults come before specific names.
func (e Entity) Compare(other Entity) int {
	return cmp.Or(e.IP.compare(other.IP), e.User.compare(other.User), e.ClientID.compare(other.ClientID))
}

func (n Name) compare(other Name) int {
	return cmp.Or(cmp.Compare(n.Scope, other.Scope), strings.Compare(n.Text, other.Text))
}

// IsValid reports whether a quota can be set for the entity. A valid entity has a user, a client id or both, or
// else only an IP address in canonical form or the default IP.
func (e Entity) IsValid() bool {
	for _, n := range []Name{e.User, e.ClientID, e.IP} {
		if n.Scope > Named || (n.Scope == Named) != (n.Text != "") {
			return false
		}
	}
	if e.IP.Scope == Absent {
		return e.User.Scope != Absent || e.ClientID.Scope != Absent
	}
	return e.User.Scope == Absent && e.ClientID.Scope == Absent && (e.IP.Scope == Default || Address(e.IP.Text) == e.IP.Text)
}

// Address returns the canonical form of an IP address, or "" if the text is not an IP address or has a zone.
func Address(text string) string {
	a, err := netip.ParseAddr(text)
	if err != nil || a.Zone() != "" {
		return ""
	}
	return a.Unmap().String()
}

// String formats the entity for messages, such as `user "alice" with any client-id`.
func (e Entity) String() string {
	var parts []string
	for _, kind := range Types() {
		switch n := e.Part(kind); n.Scope {
		case Default:
			parts = append(parts, "any "+kind)
		case Named:
			parts = append(parts, fmt.Sprintf("%s %q", kind, n.Text))
		}
	}
	return strings.Join(parts, " with ")
}
