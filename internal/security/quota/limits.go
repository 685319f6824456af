package quota

import (
	"iter"

	"holdfast/internal/platform/ordered"
)

// Values are the quotas of one entity by kind; 0: none.
type Values [kinds]float64

// Limits are all quotas. They never change.
type Limits struct {
	all ordered.Map[Entity, *Values]
	set int // values
}

// None returns no limits at all.
func None() *Limits { return &Limits{all: ordered.New[Entity, *Values](Entity.Compare)} }

// Len is how many values there are.
func (l *Limits) Len() int { return l.set }

// Of returns the quotas of exactly this entity.
func (l *Limits) Of(e Entity) Values {
	if v, ok := ordered.Get(l.all, e); ok {
		return *v
	}
	return Values{}
}

// All lists the entities that have quotas, in order.
func (l *Limits) All() iter.Seq2[Entity, *Values] { return ordered.All(l.all) }

// With returns the limits with one value set; 0 removes it.
func (l *Limits) With(e Entity, k Kind, value float64) *Limits {
	values := l.Of(e)
	next := &Limits{all: l.all, set: l.set}
	if values[k] > 0 {
		next.set--
	}
	if value > 0 {
		next.set++
	}
	values[k] = value
	if values == (Values{}) {
		next.all = ordered.Delete(l.all, e)
	} else {
		next.all = ordered.Set(l.all, e, &values)
	}
	return next
}

// Limit is a quota that counts for a client.
type Limit struct {
	Rate float64
	// Shared names who shares it: all connections of a user, of a client id, or of both together.
	Shared Entity
}

// For returns what counts for a client, ok is false where nothing does. The first of these has
// the say: a user with a client id, a user with any client id, the user, any user with the client
// id, any user with any client id, any user, the client id, any client id.
func (l *Limits) For(k Kind, user, clientID string) (limit Limit, ok bool) {
	both := Entity{User: Only(user), ClientID: Only(clientID)}
	for _, u := range []Name{both.User, Everybody(), {}} {
		for _, c := range []Name{both.ClientID, Everybody(), {}} {
			v, there := ordered.Get(l.all, Entity{User: u, ClientID: c})
			if !there || v[k] == 0 {
				continue
			}
			limit = Limit{Rate: v[k], Shared: both}
			if u.Scope == Absent {
				limit.Shared.User = Name{}
			}
			if c.Scope == Absent {
				limit.Shared.ClientID = Name{}
			}
			return limit, true
		}
	}
	return Limit{}, false
}

// ForAddress returns how many connections a second an address may make, ok is false where there
// is no limit. address is as Address writes it.
func (l *Limits) ForAddress(address string) (limit Limit, ok bool) {
	for _, n := range []Name{Only(address), Everybody()} {
		if v, there := ordered.Get(l.all, Entity{IP: n}); there && v[Connections] > 0 {
			return Limit{Rate: v[Connections], Shared: Entity{IP: Only(address)}}, true
		}
	}
	return Limit{}, false
}
