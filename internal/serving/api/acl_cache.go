package api

import (
	"strings"
	"sync"
	"sync/atomic"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// aclCache caches the topic permissions that the ACLs have granted to one connection. Without the cache, a fetch of
// a thousand partitions costs about 50% more.
//
// The entries are valid only for the ACLs, settings and groups from which they were computed. All are immutable and
// are replaced on every change, so a new ACL or a new token takes effect with the next request.
type aclCache struct {
	mu       sync.Mutex
	who      kafka.Principal
	groups   access.UserGroups
	restarts int64 // After the log of uses through groups has restarted, each use must be recorded again.
	rules    *access.Rules
	settings *config.Broker
	known    map[aclCacheKey]kafka.Principal // The value is the group that gave the permission, or empty.
	all      *atomic.Int64                   // The number of cache entries of all connections together.
	closed   bool
}

type aclCacheKey struct {
	permission *permission
	topic      string
	uses       bool
}

// aclCacheMax limits the total number of entries in the ACL caches of all connections.
const aclCacheMax = 200_000

// authorizeByACLs returns the verdict of the ACLs on the client's permission x for the named resource. It caches
// positive results for topics.
func (a *API) authorizeByACLs(c *Conn, x *permission, name string, uses bool) access.Verdict {
	evaluate := func(groups access.UserGroups) access.Verdict {
		q := question(c, x.op, x.resource, name)
		q.Groups = groups // A concurrent re-authentication must not put a verdict into the cache of other groups.
		v := a.evaluate(q, x.extra)
		if uses {
			a.recordGroupUse(c, x, name, v)
		}
		return v
	}
	groups := c.UserGroups()
	if x.resource != access.Topic {
		return evaluate(groups)
	}
	settings, image := a.settings(), a.o.Quorum.Image()
	rules, restarts := image.Rules(), a.groupUses.restarts.Load()
	has := &c.clearances
	has.mu.Lock()
	defer has.mu.Unlock()
	if has.rules != rules || has.settings != settings || has.who != c.Principal || has.groups != groups || has.restarts != restarts {
		has.forgetLocked()
		has.rules, has.settings, has.who, has.all = rules, settings, c.Principal, &a.clearances
	}
	// Assign even if the groups are equal: the comparison above is quick only for strings that share their bytes.
	has.groups, has.restarts = groups, restarts
	if group, known := has.known[aclCacheKey{x, name, uses}]; known {
		return access.Verdict{Decision: access.Allowed, Group: group}
	}
	v := evaluate(groups)
	if !v.Allows() || has.closed || len(name) > controller.TopicNameMax || has.all.Load() >= aclCacheMax {
		return v
	}
	has.all.Add(1)
	if has.known == nil {
		has.known = map[aclCacheKey]kafka.Principal{}
	}
	has.known[aclCacheKey{x, strings.Clone(name), uses}] = v.Group
	return v
}

func (c *aclCache) forgetLocked() {
	if len(c.known) > 0 {
		c.all.Add(-int64(len(c.known)))
		c.known = nil
	}
}

func (c *aclCache) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forgetLocked()
	c.closed = true
}
