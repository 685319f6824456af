package mirrorsource

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// brokerDefault is a broker config that changes what clients see.
type brokerDefault struct {
	key string
	// affects says what the config applies to.
	affects string
	// harmless is +1 if a higher value at the destination changes nothing for clients, -1 if a lower value changes
	// nothing, and 0 if every difference matters.
	harmless int
}

const newTopics, shareGroups = "new topics", "share groups without a value of their own"

var brokerDefaults = []brokerDefault{
	{"auto.create.topics.enable", "clients that use a topic which does not exist", 0},
	{"delete.topic.enable", "deleting topics", 0},
	{"num.partitions", newTopics, 0},
	{"default.replication.factor", newTopics, +1},
	{"min.insync.replicas", "topics without a value of their own", +1},
	{"unclean.leader.election.enable", "partitions that lose all in-sync replicas", 0},
	{"compression.type", newTopics, 0},
	{"message.max.bytes", newTopics, 0},
	{"log.cleanup.policy", newTopics, 0},
	{"log.retention.ms", newTopics, 0},
	{"log.retention.bytes", newTopics, 0},
	{"log.roll.ms", newTopics, 0},
	{"log.segment.bytes", newTopics, 0},
	{"log.message.timestamp.type", newTopics, 0},
	{"log.message.timestamp.before.max.ms", newTopics, +1},
	{"log.message.timestamp.after.max.ms", newTopics, +1},
	{"log.cleaner.enable", "compacted topics", 0},
	{"log.cleaner.delete.retention.ms", "tombstones in new topics", 0},
	{"log.cleaner.min.compaction.lag.ms", "new compacted topics", 0},
	{"log.cleaner.max.compaction.lag.ms", "new compacted topics", 0},
	{"log.cleaner.min.cleanable.ratio", "new compacted topics", 0},
	{"socket.request.max.bytes", "large requests", +1},
	{"fetch.max.bytes", "large fetches", +1},
	{"connections.max.idle.ms", "idle connections", +1},
	{"connections.max.reauth.ms", "long SASL sessions", 0},
	{"offsets.retention.minutes", "offsets of groups that pause", +1},
	{"offset.metadata.max.bytes", "offsets with metadata", +1},
	{"transactional.id.expiration.ms", "transactional producers that pause", +1},
	{"producer.id.expiration.ms", "producers that pause", +1},
	{"transaction.max.timeout.ms", "long transactions", +1},
	{"transaction.two.phase.commit.enable", "producers that use two-phase commit", 0},
	{"group.initial.rebalance.delay.ms", "the first rebalance of a group", -1},
	{"group.min.session.timeout.ms", "consumers with a short session.timeout.ms", -1},
	{"group.max.session.timeout.ms", "consumers with a long session.timeout.ms", +1},
	{"group.max.size", "large groups", +1},
	{"group.consumer.session.timeout.ms", "groups with group.protocol=consumer", 0},
	{"group.consumer.heartbeat.interval.ms", "groups with group.protocol=consumer", 0},
	{"group.consumer.assignors", "groups with group.protocol=consumer", 0},
	{"group.consumer.migration.policy", "groups that change their group.protocol", 0},
	{"group.consumer.max.size", "large groups", +1},
	{"group.share.record.lock.duration.ms", shareGroups, 0},
	{"group.share.delivery.count.limit", shareGroups, 0},
	{"group.share.partition.max.record.locks", shareGroups, 0},
	{"group.share.session.timeout.ms", shareGroups, 0},
	{"group.share.heartbeat.interval.ms", shareGroups, 0},
	{"group.share.max.size", "large share groups", +1},
	{"group.share.max.share.sessions", "large share groups", +1},
	{"errors.deadletterqueue.topic.name.prefix", "the names of dead letter topics", 0},
	{"errors.deadletterqueue.auto.create.topics.enable", "dead letter topics that do not exist", 0},
}

// coarserUnits lists the configs that apply if a config in milliseconds is not set, the strongest first.
var coarserUnits = map[string][]struct {
	key    string
	millis int64
}{
	"log.retention.ms": {{"log.retention.minutes", 60_000}, {"log.retention.hours", 3_600_000}},
	"log.roll.ms":      {{"log.roll.hours", 3_600_000}},
}

// BrokerKeys are the broker configs that control access, and those that CompareDefaults compares.
var BrokerKeys = func() []string {
	keys := []string{"security.mode", "authorizer.class.name", "allow.everyone.if.no.acl.found", "super.users"}
	for _, d := range brokerDefaults {
		keys = append(keys, d.key)
		for _, unit := range coarserUnits[d.key] {
			keys = append(keys, unit.key)
		}
	}
	return keys
}()

// DefaultChange is a broker config that has the value From in the cluster that clients leave, and To in the cluster
// that they move to.
type DefaultChange struct{ Key, From, To, Affects string }

// CompareDefaults returns the broker configs that behave differently for clients who move from a cluster with the
// configs `from` to a cluster with the configs `to`. It leaves out a config that either cluster does not report.
func CompareDefaults(from, to map[string]string) (list []DefaultChange) {
	for _, d := range brokerDefaults {
		was, isToldBefore := defaultOf(from, d.key)
		is, isToldAfter := defaultOf(to, d.key)
		if !isToldBefore || !isToldAfter || IsSameValue(was, is) {
			continue
		}
		if d.harmless > 0 && magnitude(is) > magnitude(was) || d.harmless < 0 && magnitude(is) < magnitude(was) {
			continue
		}
		list = append(list, DefaultChange{d.key, was, is, d.affects})
	}
	return list
}

func defaultOf(settings map[string]string, key string) (_ string, isTold bool) {
	if value, isSet := settings[key]; isSet {
		return value, value != Hidden
	}
	for _, unit := range coarserUnits[key] {
		if n, err := strconv.ParseInt(settings[unit.key], 10, 32); err == nil {
			return strconv.FormatInt(max(n*unit.millis, -1), 10), true
		}
	}
	return "", false
}

// magnitude returns the number in a config's value, where a negative value means "no limit". The result for any
// other text is NaN, which is neither higher nor lower than any number.
func magnitude(value string) float64 {
	n, err := strconv.ParseFloat(value, 64)
	switch {
	case err != nil:
		return math.NaN()
	case n < 0:
		return math.Inf(1)
	}
	return n
}

// IsSameValue reports whether two texts are the same value of a config, such as 0.5 and 0.50, or compact,delete and
// delete,compact.
func IsSameValue(a, b string) bool {
	x, errX := strconv.ParseFloat(a, 64)
	y, errY := strconv.ParseFloat(b, 64)
	policies := []string{"compact,delete", "delete,compact"}
	a, b = strings.ReplaceAll(a, ", ", ","), strings.ReplaceAll(b, ", ", ",")
	return a == b || errX == nil && errY == nil && x == y || slices.Contains(policies, a) && slices.Contains(policies, b)
}
