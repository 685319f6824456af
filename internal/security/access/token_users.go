package access

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"holdfast/internal/protocol/kafka"
)

// TokenUser is a user who has authenticated with a token from one address.
type TokenUser struct {
	Principal   kafka.Principal `json:"principal"`
	DisplayName string          `json:"display_name,omitempty"`
	Host        string          `json:"host"`
	ListsGroups bool            `json:"lists_groups,omitempty"` // ListsGroups is true if the token names at least one group.
}

// NewTokenUser returns the user of a token with the given display name and groups.
func NewTokenUser(who kafka.Principal, displayName, host string, groups UserGroups) TokenUser {
	return TokenUser{Principal: who, DisplayName: displayName, Host: host, ListsGroups: groups.listed() != ""}
}

// UserText returns a principal, followed by its display name in parentheses if there is one.
func UserText(who kafka.Principal, displayName string) string {
	if displayName == "" {
		return string(who)
	}
	return fmt.Sprintf("%s (%s)", who, displayName)
}

// UsersText names up to `most` of the users in sorted order, each once, and counts the others.
func UsersText(users []TokenUser, most int) string {
	displayNames := map[kafka.Principal]string{}
	for _, u := range users {
		displayNames[u.Principal] = max(displayNames[u.Principal], u.DisplayName)
	}
	var names []string
	for _, who := range slices.Sorted(maps.Keys(displayNames)) {
		names = append(names, UserText(who, displayNames[who]))
	}
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}

// TokenUsersMax limits the entries of a RecentUsers, and of a broker's report of such users.
const TokenUsersMax = 2000

// RecentUsers remembers users for a limited time. The zero value is ready to use. It is not safe for concurrent use.
type RecentUsers struct {
	until    map[TokenUser]time.Time
	cutUntil time.Time // cutUntil is when the last user who did not fit would have been forgotten.
	swept    time.Time
}

// Add remembers a user for the given time, if there is room.
func (r *RecentUsers) Add(u TokenUser, now time.Time, keep time.Duration) {
	if now.Sub(r.swept) >= time.Minute {
		r.sweep(now)
	}
	if _, known := r.until[u]; !known && len(r.until) >= TokenUsersMax {
		r.cutUntil = now.Add(keep)
		return
	}
	if r.until == nil {
		r.until = map[TokenUser]time.Time{}
	}
	r.until[u] = now.Add(keep)
}

// List returns the users in no particular order. isCut is true if there was no room for some.
func (r *RecentUsers) List(now time.Time) (users []TokenUser, isCut bool) {
	r.sweep(now)
	return slices.Collect(maps.Keys(r.until)), now.Before(r.cutUntil)
}

func (r *RecentUsers) sweep(now time.Time) {
	maps.DeleteFunc(r.until, func(_ TokenUser, until time.Time) bool { return !now.Before(until) })
	r.swept = now
}
