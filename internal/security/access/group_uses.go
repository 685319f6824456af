package access

import (
	"slices"
	"strings"
	"time"

	"holdfast/internal/protocol/kafka"
)

// GroupUse is an access that a user had only through the ACL of a group.
type GroupUse struct {
	Principal, Group kafka.Principal
	Host             string
	Operation        Operation
	Resource         Resource
	Name             string
}

// groupUsesPeriod is the shortest time between two restarts of a GroupUses log. With the limit on the entries, it
// bounds the rate at which a client can cause lines in the audit log.
const groupUsesPeriod = time.Hour

// groupUsesShares limits each principal to a tenth of a GroupUses log, so that one user cannot fill the log.
const groupUsesShares = 10

// GroupUses is a bounded log of distinct GroupUse values, with the limits of an Observed log. If an access does
// not fit and the log is groupUsesPeriod old, the log starts again empty. The zero value is ready to use. It is not safe
// for concurrent use.
type GroupUses struct {
	Since    time.Time // Since is the time of the first entry.
	Lost     int64     // Lost counts the accesses that were not recorded because the log or the principal's share was full.
	Restarts int64

	seen   map[GroupUse]struct{}
	list   []GroupUse
	bytes  int
	shares map[kafka.Principal]groupUsesShare
	cut    map[kafka.Principal]bool // cut holds the principals of the lost accesses.
}

// groupUsesShare is the part of a GroupUses log that one principal has filled.
type groupUsesShare struct{ entries, bytes int }

// Add records an access, and reports whether the access is new to the log, or is the principal's first access that
// does not fit. Of a user's requests to describe resources of one type, only the first is recorded, because tools
// describe every topic and consumer group.
func (l *GroupUses) Add(u GroupUse, now time.Time) (isNew, isFirstLost bool) {
	key := u
	if u.Operation == Describe || u.Operation == DescribeConfigs {
		key.Name = ""
	}
	if _, known := l.seen[key]; known {
		return false, false
	}
	size := len(u.Principal) + len(u.Group) + len(u.Host) + len(u.Name)
	const shareEntriesMax, shareBytesMax = refusalsMax / groupUsesShares, bytesMax / groupUsesShares
	share := l.shares[u.Principal]
	if len(l.list) >= refusalsMax || l.bytes+size > bytesMax || share.entries >= shareEntriesMax || share.bytes+size > shareBytesMax {
		if now.Sub(l.Since) < groupUsesPeriod || size > shareBytesMax {
			return false, l.lose(u.Principal)
		}
		*l, share = GroupUses{Restarts: l.Restarts + 1}, groupUsesShare{}
	}
	if l.seen == nil {
		l.seen, l.shares, l.Since = map[GroupUse]struct{}{}, map[kafka.Principal]groupUsesShare{}, now
	}
	u.Name = strings.Clone(u.Name) // The log must not keep the caller's buffer alive.
	if key.Name != "" {
		key.Name = u.Name
	}
	l.seen[key], l.list, l.bytes = struct{}{}, append(l.list, u), l.bytes+size
	l.shares[u.Principal] = groupUsesShare{share.entries + 1, share.bytes + size}
	return true, false
}

// lose counts an access that does not fit, and reports whether it is the first such access of the principal.
func (l *GroupUses) lose(p kafka.Principal) bool {
	l.Lost++
	if l.cut[p] || len(l.cut) >= refusalsMax {
		return false
	}
	if l.cut == nil {
		l.cut = map[kafka.Principal]bool{}
	}
	l.cut[p] = true
	return true
}

// List returns a copy of the entries, oldest first.
func (l *GroupUses) List() []GroupUse { return slices.Clone(l.list) }
