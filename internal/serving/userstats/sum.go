package userstats

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Cluster is the sum of the brokers' reports.
type Cluster struct {
	// Since is the latest start of a broker that has reported. Of earlier times, the figures have only a part. It is
	// zero if no broker has reported.
	Since time.Time `json:"since,omitzero"`
	// Users is sorted by the bytes in and out, the most first. It has Others only if a broker has overflowed.
	Users           []User `json:"users"`
	UnnamedFailures int64  `json:"unnamed_failed_logins"`
	// Unknown has a sentence, without a final period, for each broker that has not reported.
	Unknown []string `json:"unknown"`
	// Overflowed has such a sentence for each broker that has not counted every user separately.
	Overflowed []string `json:"overflowed"`
}

// Sum adds up the reports. `unknown` says which brokers have given none.
func Sum(reports []Report, unknown []string) Cluster {
	c := Cluster{Users: []User{}, Unknown: append([]string{}, unknown...), Overflowed: []string{}}
	byName := map[string]User{}
	add := func(more User) {
		u := byName[more.Name]
		u.Name = more.Name
		u.add(more)
		byName[u.Name] = u
	}
	for _, r := range reports {
		for _, u := range r.Users {
			if hasLoggedInSince(reports, u.Name, u.Failing) {
				u.Failing = Failures{}
			}
			add(u)
		}
		add(User{Name: Others, Counts: r.Replaced})
		c.UnnamedFailures += r.UnnamedFailures
		if r.Since.After(c.Since) {
			c.Since = r.Since
		}
		if r.HasOverflowed {
			c.Overflowed = append(c.Overflowed, fmt.Sprintf("broker %d counts up to %d users, and has counted the rest together as %s",
				r.Broker, UsersMax, Others))
		}
	}
	if len(c.Overflowed) == 0 {
		delete(byName, Others)
	}
	for _, u := range byName {
		c.Users = append(c.Users, u)
	}
	slices.SortFunc(c.Users, func(u, v User) int {
		return cmp.Or(cmp.Compare(v.BytesIn+v.BytesOut, u.BytesIn+u.BytesOut), cmp.Compare(u.Name, v.Name))
	})
	return c
}

// hasLoggedInSince reports whether the user has logged in at any broker after the failures, from the same address.
func hasLoggedInSince(reports []Report, user string, f Failures) bool {
	return slices.ContainsFunc(reports, func(r Report) bool {
		return slices.ContainsFunc(r.Successes[user], func(s Success) bool { return s.resolves(f) })
	})
}

// Gaps returns the reasons why a user's figures may be too low. Without one, a user that is not listed has done nothing.
func (c *Cluster) Gaps() []string { return slices.Concat(c.Unknown, c.Overflowed) }

// LoginsByName returns the logins of the listed users.
func (c *Cluster) LoginsByName() map[string]Logins {
	all := make(map[string]Logins, len(c.Users))
	for _, u := range c.Users {
		all[u.Name] = u.Logins
	}
	return all
}

// Failing returns the users whose logins keep failing. Those that have logged in before come first, so that guesses at
// unused accounts do not hide an application that is locked out.
func (c *Cluster) Failing() []User {
	list := slices.DeleteFunc(slices.Clone(c.Users), func(u User) bool { return !u.Failing.KeepFailing() })
	slices.SortFunc(list, func(u, v User) int { return cmp.Or(v.LastLogin.Compare(u.LastLogin), cmp.Compare(u.Name, v.Name)) })
	return list
}
