package api

import (
	"strings"
	"sync"
	"sync/atomic"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// aclCache caches the topic permissions that the ACLs have granted to one connection. Without the cache, a fetch of
// a thousand partitions costs about 50% more.
//
// The entries are valid only for the ACLs and settings from which they were computed. Both are immutable and are
// replaced on every change, so a new ACL takes effect with the next request.
type aclCache struct {
	mu       sync.Mutex
	who      kafka.Principal
	rules    *access.Rules
	settings *config.Broker
	level    meta.FeatureLevel // Determines whether ACLs for network ranges apply.
	known    map[aclCacheKey]struct{}
	all      *atomic.Int64 // The number of cache entries of all connections together.
	closed   bool
}

type aclCacheKey struct {
	permission *permission
	topic      string
}

// aclCacheMax limits the total number of entries in the ACL caches of all connections.
const aclCacheMax = 200_000

// allowedByACLs reports whether the ACLs grant the client the permission x on the named resource. It caches
// positive results for topics.
func (a *API) allowedByACLs(c *Conn, x *permission, name string) bool {
	if x.resource != access.Topic {
		return a.satisfied(question(c, x.op, x.resource, name), x.extra)
	}
	settings, image := a.settings(), a.o.Quorum.Image()
	rules, level := image.Rules(), image.FeatureLevel()
	has := &c.clearances
	has.mu.Lock()
	defer has.mu.Unlock()
	if has.rules != rules || has.settings != settings || has.who != c.Principal || has.level != level {
		has.forgetLocked()
		has.rules, has.settings, has.who, has.level, has.all = rules, settings, c.Principal, level, &a.clearances
	}
	if _, known := has.known[aclCacheKey{x, name}]; known {
		return true
	}
	if !a.satisfied(question(c, x.op, x.resource, name), x.extra) {
		return false
	}
	if has.closed || len(name) > controller.TopicNameMax || has.all.Load() >= aclCacheMax {
		return true
	}
	has.all.Add(1)
	if has.known == nil {
		has.known = map[aclCacheKey]struct{}{}
	}
	has.known[aclCacheKey{x, strings.Clone(name)}] = struct{}{}
	return true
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
