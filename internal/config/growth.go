package config

import "time"

// Settings of the whole cluster that the controller goes by.
const (
	ReplaceAfterKey   = "broker.replace.after.ms"
	MoveRateKey       = "move.bytes.per.second"
	MoveFillKey       = "move.disk.max.percent"
	DeletedKeptForKey = "topic.delete.retention.ms"
	PurgeFillKey      = "topic.delete.disk.max.percent"
	SlowBrokerKey     = "slow.broker.ms"
)

// Growth are the settings of moves that the cluster makes by itself, and of deleted topics.
type Growth struct {
	ReplaceAfter   time.Duration // negative: never
	MoveRate       int64         // bytes a second that each broker copies, beside new writes
	MoveFill       int           // percent
	DeletedKeptFor time.Duration // 0: a deletion is final
	PurgeFill      int           // percent
	GroupsFill     int           // percent, from which topics that wait for a group refuse producers
}

var growthTable = []Key{
	{Name: ReplaceAfterKey, Type: Long, Default: "1800000", Rule: atLeast(-1), Importance: High, Dynamic: true,
		Doc: "How long a broker is down before its replicas are copied to other brokers; -1: never. Finalising the upgrade of an " +
			"older cluster sets it to -1. The value on the controller applies."},
	{Name: MoveRateKey, Type: Long, Default: "33554432", Rule: atLeast(1024), Importance: Medium, Dynamic: true,
		Doc: "Bytes per second that each broker copies for drains, balances and replacements, on top of what producers write to " +
			"those partitions. A partition below min.insync.replicas is copied at full speed."},
	{Name: MoveFillKey, Type: Int, Default: "80", Rule: between(10, 98), Importance: Low, Dynamic: true,
		Doc: "How full a drain or a balance may make a disk. Replacing a dead broker may fill it to 90, or to this if it is more. " +
			"The value on the controller applies."},
	{Name: DeletedKeptForKey, Type: Long, Default: "86400000", Rule: between(0, 31_536_000_000), Importance: High, Dynamic: true,
		Doc: "How long a deleted topic is kept, so that `holdfast topic undelete` can bring it back; 0: not at all. Finalising the " +
			"upgrade of an older cluster sets it to 0. The value on the controller applies."},
	{Name: PurgeFillKey, Type: Int, Default: "85", Rule: between(10, 98), Importance: Low, Dynamic: true,
		Doc: "How full a disk gets before the deleted topics on it are purged, the oldest first. The value on the controller applies."},
	{Name: GroupsFillKey, Type: Int, Default: "90", Rule: between(10, 100), Importance: Low, Dynamic: true,
		Doc: "How full a disk gets before the partitions on it that keep records only for a group of retention.groups refuse " +
			"producers. They accept them again 2 % lower."},
}

func growthOf(v map[string]Value) Growth {
	g := Growth{ReplaceAfter: -1, MoveRate: v[MoveRateKey].Int, MoveFill: int(v[MoveFillKey].Int),
		DeletedKeptFor: millis(v[DeletedKeptForKey].Int), PurgeFill: int(v[PurgeFillKey].Int), GroupsFill: int(v[GroupsFillKey].Int)}
	if after := v[ReplaceAfterKey].Int; after >= 0 {
		g.ReplaceAfter = millis(after)
	}
	return g
}

// IsInFile reports whether a flag, the environment or the file sets a broker setting.
func (b *Broker) IsInFile(name string) bool {
	_, set := b.layers.static[name]
	return set
}
