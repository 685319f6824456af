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

// GroupUses is a bounded log of distinct GroupUse values, with the limits of an Observed log. A full log starts again
// empty once it is groupUsesPeriod old. The zero value is ready to use. It is not safe for concurrent use.
type GroupUses struct {
	Since    time.Time // Since is the time of the first entry.
	Lost     int64     // Lost counts the accesses that were not recorded because the log was full.
	Restarts int64

	seen  map[GroupUse]struct{}
	list  []GroupUse
	bytes int
}

// Add records an access, and reports whether the access is new to the log. Of a user's requests to describe
// resources of one type, only the first is recorded, because tools describe every topic and consumer group.
func (l *GroupUses) Add(u GroupUse, now time.Time) bool {
	key := u
	if u.Operation == Describe || u.Operation == DescribeConfigs {
		key.Name = ""
	}
	if _, known := l.seen[key]; known {
		return false
	}
	size := len(u.Principal) + len(u.Group) + len(u.Host) + len(u.Name)
	if len(l.list) >= refusalsMax || l.bytes+size > bytesMax {
		if now.Sub(l.Since) < groupUsesPeriod || size > bytesMax {
			l.Lost++
			return false
		}
		*l = GroupUses{Restarts: l.Restarts + 1}
	}
	if l.seen == nil {
		l.seen, l.Since = map[GroupUse]struct{}{}, now
	}
	u.Name = strings.Clone(u.Name) // The log must not keep the caller's buffer alive.
	if key.Name != "" {
		key.Name = u.Name
	}
	l.seen[key], l.list, l.bytes = struct{}{}, append(l.list, u), l.bytes+size
	return true
}

// List returns a copy of the entries, oldest first.
func (l *GroupUses) List() []GroupUse { return slices.Clone(l.list) }
