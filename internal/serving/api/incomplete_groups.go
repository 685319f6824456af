package api

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"holdfast/internal/security/access"
	"holdfast/internal/security/login"
)

const (
	// A login is remembered because jobs, browsers and clients of the schema registry keep no connection open.
	incompleteLoginKept   = time.Hour
	incompleteRefusalKept = 5 * time.Minute
)

// incompleteGroupsLog remembers users whose token has no complete list of groups, and to whom the DENY ACLs of all
// groups therefore apply.
type incompleteGroupsLog struct {
	mu                sync.Mutex
	loggedIn, refused access.RecentUsers
}

// noteLogin remembers a user who has authenticated, if the user's list of groups is incomplete.
func (a *API) noteLogin(who login.Identity, host string) {
	if !who.Groups.IsIncomplete() {
		return
	}
	a.incomplete.mu.Lock()
	defer a.incomplete.mu.Unlock()
	a.incomplete.loggedIn.Add(access.NewTokenUser(who.Principal, who.DisplayName, host, who.Groups), a.o.Clock.Now(), incompleteLoginKept)
}

// noteRefusal remembers a refused client, if the reason is the DENY ACL of a group that its token does not list.
func (a *API) noteRefusal(c *Conn, v access.Verdict) {
	if !v.Unlisted {
		return
	}
	a.incomplete.mu.Lock()
	defer a.incomplete.mu.Unlock()
	a.incomplete.refused.Add(access.TokenUser{Principal: c.Principal, DisplayName: c.DisplayName()}, a.o.Clock.Now(), incompleteRefusalKept)
}

// RefusedForIncompleteGroups returns the users whom this broker has refused in the last five minutes because their list
// of groups is incomplete.
func (a *API) RefusedForIncompleteGroups() []access.TokenUser {
	a.incomplete.mu.Lock()
	defer a.incomplete.mu.Unlock()
	users, _ := a.incomplete.refused.List(a.o.Clock.Now())
	return users
}

// UsersWithIncompleteGroups merges the `connected` users whose list of groups is incomplete with those who have logged in
// with such a list in the last hour. It leaves out super users, to whom no ACL applies. isCut is true if users are missing.
func (a *API) UsersWithIncompleteGroups(connected []access.TokenUser) (users []access.TokenUser, isCut bool) {
	a.incomplete.mu.Lock()
	users, isCut = a.incomplete.loggedIn.List(a.o.Clock.Now())
	a.incomplete.mu.Unlock()
	supers := a.settings().Access.SuperUsers
	users = slices.DeleteFunc(append(users, connected...), func(u access.TokenUser) bool { return slices.Contains(supers, u.Principal) })
	slices.SortFunc(users, func(u, v access.TokenUser) int {
		return cmp.Or(cmp.Compare(u.Principal, v.Principal), cmp.Compare(u.Host, v.Host), cmp.Compare(u.DisplayName, v.DisplayName))
	})
	users = slices.Compact(users)
	return users[:min(len(users), access.TokenUsersMax)], isCut || len(users) > access.TokenUsersMax
}
