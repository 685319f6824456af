package config

import "slices"

// Travel says what becomes of a setting when a backup or a mirror copies topics to another cluster.
type Travel struct {
	Way Way
	// Affects says what clients notice if the brokers of two clusters have different values. `mirror check` and a
	// failback compare the settings that have it. In the row of a topic setting, it describes the brokers' default.
	Affects string
	// Harmless is +1 if clients notice nothing of a higher value at the destination, and -1 if they notice nothing of a
	// lower one.
	Harmless int
	// fallback is what a mirror takes if its source reports no valid value. It is the value that keeps the most records.
	// If it is nil, the mirror takes its own cluster's default.
	fallback *string
	// needsGroups is true if the setting is about groups, so that it is copied only together with their offsets.
	needsGroups bool
}

// Way is the main part of Travel. Only a setting without effect may leave it zero, which counts as Local.
type Way uint8

// These are the values of Way.
const (
	// Copied settings have the original's value at the copy, even if that value was a default.
	Copied Way = iota + 1
	// Compared settings keep the destination's value, and the commands name a difference. A restore also brings back
	// the values that were set on the topic itself.
	Compared
	// Local settings describe one cluster's machines or tuning, and mean nothing in another cluster.
	Local
)

// The rows of the tables build their Travel from these values.
var (
	copied           = Travel{Way: Copied}
	copiedWithGroups = Travel{Way: Copied, needsGroups: true}
	compared         = Travel{Way: Compared}
	local            = Travel{Way: Local}
)

// Values of Travel.Affects that several rows share.
const newTopics, plainShareGroups = "new topics", "share groups without a value of their own"
const plainStreamsGroups = "streams groups without a value of their own"

func (t Travel) orElse(fallback string) Travel {
	t.fallback = &fallback
	return t
}

func (t Travel) affecting(what string) Travel {
	t.Affects = what
	return t
}

func (t Travel) unlessHigher() Travel {
	t.Harmless = +1
	return t
}

func (t Travel) unlessLower() Travel {
	t.Harmless = -1
	return t
}

// ofDefault returns the Travel of a broker setting that gives the default of a topic setting with the Travel t. Of
// several such settings in different units, only the strongest is reported.
func (t Travel) ofDefault(isStrongest bool) Travel {
	switch {
	case t.Way == Local:
		return local
	case isStrongest:
		return Travel{Way: Compared, Affects: t.Affects, Harmless: t.Harmless}
	}
	return compared
}

// IsLocal reports whether the setting is neither copied to another cluster nor compared with it.
func (k Key) IsLocal() bool { return k.Travel.Way != Copied && k.Travel.Way != Compared }

// IsWorthNaming reports whether a topic setting is only compared, and the value is not its default. The default of
// min.insync.replicas is derived, and is 1 or 2 with up to three replicas.
func (k Key) IsWorthNaming(value string) bool {
	isDefault := value == k.Default || k.Name == MinISRKey && (value == "1" || value == "2")
	return k.Travel.Way == Compared && !isDefault
}

// MirroredKeys returns the sorted keys of the topic settings that a mirror takes only from its source topic. A standby
// also takes those that are about groups. The caller must not change the result.
func MirroredKeys(standby bool) []string {
	if standby {
		return standbyKeys
	}
	return mirroredKeys
}

var mirroredKeys, standbyKeys = copiedTopicKeys(false), copiedTopicKeys(true)

func copiedTopicKeys(withGroups bool) (names []string) {
	for _, k := range topicIndex.keys {
		if k.Travel.Way == Copied && (withGroups || !k.Travel.needsGroups) {
			names = append(names, k.Name)
		}
	}
	return slices.Clip(names)
}

// CoarserUnits returns the broker settings that apply if the broker setting `name` is not set, the strongest first.
func CoarserUnits(name string) []Synonym {
	for _, k := range topicIndex.keys {
		if len(k.Broker) > 1 && k.Broker[0].Name == name {
			return k.Broker[1:]
		}
	}
	return nil
}
