package config

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// These are the cluster-wide settings that form the floor for topics.
const (
	FloorPrefix        = "topic.floor."
	FloorReplicasKey   = FloorPrefix + "replication.factor"
	FloorMinISRKey     = FloorPrefix + MinISRKey
	FloorDurabilityKey = FloorPrefix + DurabilityKey
	FloorAcksKey       = FloorPrefix + AcksPolicyKey
)

// AcksPolicyKey is the name of the topic setting acks.policy, and of the broker setting that is its default.
const AcksPolicyKey = "acks.policy"

var floorTable = []Key{
	{Name: FloorReplicasKey, Type: Int, Default: "1", Rule: between(1, 100), Importance: High, Dynamic: true, Travel: compared,
		Doc: "The lowest replication factor that a new topic or a reassignment may have; 1 refuses nothing. " + floorIsShared},
	{Name: FloorMinISRKey, Type: Int, Default: "1", Rule: between(1, 100), Importance: High, Dynamic: true, Travel: compared,
		Doc: "The lowest min.insync.replicas that a topic may get, whether set or derived; 1 refuses nothing. " + floorIsShared},
	{Name: FloorDurabilityKey, Type: String, Default: "page-cache", Rule: oneOf("page-cache", "fsync"), Importance: High, Dynamic: true,
		Travel: compared,
		Doc:    "The weakest durability that a topic may get; page-cache refuses nothing. " + floorIsShared},
	{Name: FloorAcksKey, Type: String, Default: "allow", Rule: oneOf("allow", "upgrade", "reject"), Importance: High, Dynamic: true,
		Travel: compared,
		Doc: "The weakest acks.policy that a topic may get; allow refuses nothing, and upgrade refuses allow and warn. The cluster " +
			"must also have a dynamic default of acks.policy. " + floorIsShared},
}

const floorIsShared = "Set it for the whole cluster, not in a file."

// FloorKeys returns the names of the settings that form the floor for topics.
func FloorKeys() []string {
	return []string{FloorReplicasKey, FloorMinISRKey, FloorDurabilityKey, FloorAcksKey}
}

// IsFloorKey reports whether a broker setting is one of FloorKeys.
func IsFloorKey(name string) bool { return slices.Contains(FloorKeys(), name) }

// Protection says how well a partition protects acknowledged records. In every field, a higher value is safer.
type Protection struct {
	Replicas, MinISR int
	Fsync            bool
	Acks             AcksLevel
}

// AcksLevel orders the values of acks.policy by how much they protect records.
type AcksLevel int

// These are the values of AcksLevel, from the weakest to the strongest.
const (
	AcksLeaderOnly AcksLevel = iota // acks.policy is allow or warn.
	AcksUpgraded                    // acks.policy is upgrade.
	AcksAllOnly                     // acks.policy is reject.
)

// String returns a value of acks.policy that has this level.
func (l AcksLevel) String() string { return [...]string{"allow", "upgrade", "reject"}[l] }

// AcksLevelOf returns the level of a value of acks.policy.
func AcksLevelOf(policy string) AcksLevel {
	return map[string]AcksLevel{"upgrade": AcksUpgraded, "reject": AcksAllOnly}[policy]
}

// Protection returns the protection of a partition that has these settings and `replicas` replicas.
func (t Topic) Protection(replicas int) Protection {
	return Protection{Replicas: replicas, MinISR: t.EffectiveMinISR(replicas), Fsync: t.Durability == DurabilityFsync,
		Acks: AcksLevelOf(t.AcksPolicy.String())}
}

// FullProtection returns a Protection that is above every floor.
func FullProtection() Protection {
	return Protection{Replicas: math.MaxInt, MinISR: math.MaxInt, Fsync: true, Acks: AcksAllOnly}
}

// Floor is the least protection that a topic may get. The zero value refuses nothing.
type Floor Protection

// FloorOf returns the floor in the cluster-wide dynamic settings. A stored value that is invalid counts as its
// entry in safestValues.
func FloorOf(cluster map[string]string) Floor {
	value := func(name string) Value {
		text, set := cluster[name]
		if !set {
			return Value{}
		}
		k, _ := brokerIndex.find(name)
		v, err := k.Parse(text)
		if err != nil {
			v, _ = k.Parse(safestValues[name]) // The safest values are valid.
		}
		return v
	}
	return Floor{Replicas: int(value(FloorReplicasKey).Int), MinISR: int(value(FloorMinISRKey).Int),
		Fsync: value(FloorDurabilityKey).Text == DurabilityFsync.String(), Acks: AcksLevelOf(value(FloorAcksKey).Text)}
}

// IsOff reports whether the floor refuses nothing.
func (f Floor) IsOff() bool {
	return f.Replicas <= 1 && f.MinISR <= 1 && !f.Fsync && f.Acks == AcksLeaderOnly
}

// Shortfall describes in which respects p is below the floor. It returns "" if p meets the floor.
func (f Floor) Shortfall(p Protection) string { return f.Weakening(FullProtection(), p) }

// Weakening describes in which respects a change lowers a partition's protection to a value below the floor. It
// returns "" if there is none. A partition that is already below the floor may therefore stay as it is, or improve.
func (f Floor) Weakening(before, after Protection) string {
	var list []string
	if after.Replicas < min(before.Replicas, f.Replicas) {
		list = append(list, fmt.Sprintf("replication factor %d is below %s=%d", after.Replicas, FloorReplicasKey, f.Replicas))
	}
	if after.MinISR < min(before.MinISR, f.MinISR) {
		list = append(list, fmt.Sprintf("%s=%d is below %s=%d", MinISRKey, after.MinISR, FloorMinISRKey, f.MinISR))
	}
	if !after.Fsync && before.Fsync && f.Fsync {
		list = append(list, fmt.Sprintf("%s=%s is below %s=%s", DurabilityKey, DurabilityPageCache, FloorDurabilityKey, DurabilityFsync))
	}
	if after.Acks < min(before.Acks, f.Acks) {
		value := after.Acks.String()
		if after.Acks == AcksLeaderOnly {
			value += " or warn"
		}
		list = append(list, fmt.Sprintf("%s=%s is below %s=%s", AcksPolicyKey, value, FloorAcksKey, f.Acks))
	}
	return strings.Join(list, ", and ")
}

// MayLeaveDefaultsBelowFloor reports whether a change of this broker setting is accepted even if the defaults for topics
// are then below the floor.
func MayLeaveDefaultsBelowFloor(name string) bool {
	return IsFloorKey(name) || name == "default.replication.factor"
}

// DefaultsWarning returns a warning if the defaults for topics are below the floor, and "" otherwise.
func (f Floor) DefaultsWarning(defaults Protection) string {
	if shortfall := f.Shortfall(defaults); shortfall != "" {
		return "new topics that use the defaults will be refused, because " + shortfall + ": raise the default, or lower the floor"
	}
	return ""
}

// FloorAdvice follows the text of Floor.Weakening in a refusal.
const FloorAdvice = "choose a value that meets the floor, or ask an operator to lower the floor"

// policyClassCost is the reason why `config check` calls Kafka's policy classes unsafe.
const policyClassCost = "Java classes cannot be loaded, so clients may create or change topics in ways that this class refuses, " +
	"such as a topic with one replica; set " + FloorReplicasKey + ", " + FloorMinISRKey + ", " + FloorDurabilityKey + " and " +
	FloorAcksKey + " with `holdfast cluster config set`, and then remove this setting"
