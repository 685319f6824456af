package config

import "time"

// These are the keys of cluster-wide settings for automatic reassignment, deleted topics and slow brokers.
const (
	ReplaceAfterKey   = "broker.replace.after.ms"
	MoveRateKey       = "move.bytes.per.second"
	MoveFillKey       = "move.disk.max.percent"
	DeletedKeptForKey = "topic.delete.retention.ms"
	PurgeFillKey      = "topic.delete.disk.max.percent"
	SlowBrokerKey     = "slow.broker.ms"
)

// Growth holds the settings for automatic partition reassignment, for keeping deleted topics, and for the related
// disk usage limits.
type Growth struct {
	// ReplaceAfter is how long a broker may be down before its replicas are reassigned. Negative means never.
	ReplaceAfter time.Duration
	// MoveRate is the reassignment throttle in bytes per second for each broker, on top of new writes.
	MoveRate       int64
	MoveFill       int           // MoveFill is the disk usage, in percent, up to which a drain or rebalance may fill a disk.
	DeletedKeptFor time.Duration // DeletedKeptFor is how long a deleted topic can be undeleted. 0 makes deletion final.
	PurgeFill      int           // PurgeFill is the disk usage, in percent, at which deleted topics are purged early.
	// GroupsFill is the disk usage, in percent, at which partitions that retain records only for a group in
	// retention.groups reject produce requests.
	GroupsFill int
	Continuous ContinuousBalance
}

var growthTable = []Key{
	{Name: ReplaceAfterKey, Type: Long, Default: "1800000", Rule: atLeast(-1), Importance: High, Dynamic: true, Travel: compared,
		Doc: "How long a broker is down before its replicas are copied to other brokers; -1: never. The migration of a cluster " +
			"below feature level 11 sets it to -1. The value on the controller applies."},
	{Name: MoveRateKey, Type: Long, Default: "33554432", Rule: atLeast(1024), Importance: Medium, Dynamic: true, Travel: compared,
		Doc: "Bytes per second that each broker copies for drains, balances and replacements, on top of what producers write to " +
			"those partitions. A partition below min.insync.replicas is copied at full speed."},
	{Name: MoveFillKey, Type: Int, Default: "80", Rule: between(10, 98), Importance: Low, Dynamic: true, Travel: compared,
		Doc: "How full a drain or a balance may make a disk. Replacing a dead broker may fill it to 90, or to this if it is more. " +
			"The value on the controller applies."},
	{Name: DeletedKeptForKey, Type: Long, Default: "86400000", Rule: between(0, 31_536_000_000), Importance: High, Dynamic: true,
		Travel: compared,
		Doc: "How long a deleted topic is kept, so that `holdfast topic undelete` can bring it back, and how long a removed topic " +
			"setting still keeps its records; 0: not at all. The migration of a cluster below feature level 12 sets it to 0. " +
			"The value on the controller applies."},
	{Name: PurgeFillKey, Type: Int, Default: "85", Rule: between(10, 98), Importance: Low, Dynamic: true, Travel: compared,
		Doc: "How full a disk gets before the deleted topics on it are purged, the oldest first. The value on the controller applies."},
	{Name: GroupsFillKey, Type: Int, Default: "90", Rule: between(10, 100), Importance: Low, Dynamic: true, Travel: compared,
		Doc: "How full a disk gets before the partitions on it that keep records only for a group of retention.groups refuse " +
			"producers. They accept them again 2 % lower."},
}

func growthOf(v map[string]Value) Growth {
	g := Growth{ReplaceAfter: -1, MoveRate: v[MoveRateKey].Int, MoveFill: int(v[MoveFillKey].Int),
		DeletedKeptFor: millis(v[DeletedKeptForKey].Int), PurgeFill: int(v[PurgeFillKey].Int), GroupsFill: int(v[GroupsFillKey].Int),
		Continuous: continuousBalanceOf(v)}
	if after := v[ReplaceAfterKey].Int; after >= 0 {
		g.ReplaceAfter = millis(after)
	}
	return g
}

// IsInFile reports whether a broker setting is set statically: by a flag, an environment variable or the
// configuration file.
func (b *Broker) IsInFile(name string) bool {
	_, set := b.layers.static[name]
	return set
}
