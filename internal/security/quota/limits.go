package quota

import (
	"iter"

	"holdfast/internal/platform/ordered"
)

// Values holds the quotas of one entity, indexed by Kind. 0 means that the quota is not set.
type Values [kinds]float64

// Limits is an immutable set of all configured client quotas.
type Limits struct {
	all   ordered.Map[Entity, *Values]
	count int // the number of quota values across all entities
}

// None returns an empty set of quotas.
func None() *Limits { return &Limits{all: ordered.New[Entity, *Values](Entity.Compare)} }

// Len returns the number of quota values that are set, across all entities.
func (l *Limits) Len() int { return l.count }

// Of returns the quotas that are set for exactly this entity, without falling back to defaults.
func (l *Limits) Of(e Entity) Values {
	if v, ok := ordered.Get(l.all, e); ok {
		return *v
	}
	return Values{}
}

// All iterates in sorted order over the entities that have quotas.
func (l *Limits) All() iter.Seq2[Entity, *Values] { return ordered.All(l.all) }

// With returns a copy of the set in which the entity's quota of type k has the given value. The value 0 removes the
// quota.
func (l *Limits) With(e Entity, k Kind, value float64) *Limits {
	values := l.Of(e)
	next := &Limits{all: l.all, count: l.count}
	if values[k] > 0 {
		next.count--
	}
	if value > 0 {
		next.count++
	}
	values[k] = value
	if values == (Values{}) {
		next.all = ordered.Delete(l.all, e)
	} else {
		next.all = ordered.Set(l.all, e, &values)
	}
	return next
}

// Limit is the quota that applies to a particular client.
type Limit struct {
	Rate float64
	// Shared identifies the connections that share this quota: all connections of a user, of a client id, of both
	// together, or of an IP address.
	Shared Entity
	SetFor Entity // The entity that has the quota, which may be a default.
}

// For returns the quota of type k that applies to a client. `ok` is false if no quota applies. The order of
// precedence is Kafka's: user with client id, user with default client id, user; default user with client id,
// default user with default client id, default user; client id, default client id.
func (l *Limits) For(k Kind, user, clientID string) (limit Limit, ok bool) {
	both := Entity{User: Only(user), ClientID: Only(clientID)}
	for _, u := range []Name{both.User, Everybody(), {}} {
		for _, c := range []Name{both.ClientID, Everybody(), {}} {
			v, there := ordered.Get(l.all, Entity{User: u, ClientID: c})
			if !there || v[k] == 0 {
				continue
			}
			limit = Limit{Rate: v[k], Shared: both, SetFor: Entity{User: u, ClientID: c}}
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

// ForAddress returns the connection creation rate limit of an IP address, which must be in the form that Address
// returns. `ok` is false if there is no limit.
func (l *Limits) ForAddress(address string) (limit Limit, ok bool) {
	for _, n := range []Name{Only(address), Everybody()} {
		if v, there := ordered.Get(l.all, Entity{IP: n}); there && v[Connections] > 0 {
			return Limit{Rate: v[Connections], Shared: Entity{IP: Only(address)}, SetFor: Entity{IP: n}}, true
		}
	}
	return Limit{}, false
}
