package quota

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"
)

// Scope says how much of a kind a Name covers.
type Scope uint8

// The scopes.
const (
	Absent  Scope = iota // the quota does not look at it
	Default              // everybody who has no quota of their own
	Named
)

// Name is a user, a client id or an address that a quota is for.
type Name struct {
	Scope Scope  `json:"Scope"`
	Text  string `json:"Text"` // of Named
}

// Everybody is the default.
func Everybody() Name { return Name{Scope: Default} }

// Only is a single one.
func Only(text string) Name { return Name{Scope: Named, Text: text} }

// Entity is whom a quota is for: a user, a client id, both together, or an address.
type Entity struct {
	User     Name `json:"User"`
	ClientID Name `json:"ClientID"`
	IP       Name `json:"IP"`
}

// The names of the parts in Kafka's protocol.
const (
	TypeUser     = "user"
	TypeClientID = "client-id"
	TypeIP       = "ip"
)

// Types lists them.
func Types() []string { return []string{TypeUser, TypeClientID, TypeIP} }

// Part is the part of that type, nil where there is no such type.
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

// Compare orders entities: addresses last, defaults before names.
func (e Entity) Compare(other Entity) int {
	return cmp.Or(e.IP.compare(other.IP), e.User.compare(other.User), e.ClientID.compare(other.ClientID))
}

func (n Name) compare(other Name) int {
	return cmp.Or(cmp.Compare(n.Scope, other.Scope), strings.Compare(n.Text, other.Text))
}

// IsValid reports whether a quota can be for the entity.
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

// Address is the one way in which an address is written here, empty for what is none.
func Address(text string) string {
	a, err := netip.ParseAddr(text)
	if err != nil || a.Zone() != "" {
		return ""
	}
	return a.Unmap().String()
}

// String is the entity as people read it.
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
