package config

import (
	"fmt"
	"maps"
	"strconv"

	"holdfast/internal/platform/units"
)

// The names of the topic settings for tiered storage, which are Kafka's.
const (
	RemoteStorageKey       = "remote.storage.enable"
	RemoteCopyDisableKey   = "remote.log.copy.disable"
	RemoteDeleteKey        = "remote.log.delete.on.disable"
	LocalRetentionMsKey    = "local.retention.ms"
	LocalRetentionBytesKey = "local.retention.bytes"
)

// The names of the brokers' defaults for local.retention.ms and local.retention.bytes.
const (
	LocalRetentionMsDefaultKey    = "log." + LocalRetentionMsKey
	LocalRetentionBytesDefaultKey = "log." + LocalRetentionBytesKey
)

// FollowsRetention is the value of local.retention.ms or local.retention.bytes that keeps records on the disks for as
// long as the topic has them.
const FollowsRetention = -2

// Tiering holds a topic's settings for tiered storage.
type Tiering struct {
	Enabled         bool // Enabled is remote.storage.enable.
	CopyDisabled    bool // CopyDisabled is remote.log.copy.disable.
	DeleteOnDisable bool // DeleteOnDisable is remote.log.delete.on.disable.
	// LocalMs and LocalBytes are local.retention.ms and local.retention.bytes. A negative value evicts nothing.
	LocalMs, LocalBytes int64
}

// Evicts reports whether the settings let records leave the disks.
func (t Tiering) Evicts() bool { return t.Enabled && !t.CopyDisabled }

// HasLimit reports whether there is a local retention, without which nothing is evicted.
func (t Tiering) HasLimit() bool { return t.LocalMs >= 0 || t.LocalBytes >= 0 }

// DeletesEvicted reports whether the settings ask for the deletion of all evicted records.
func (t Tiering) DeletesEvicted() bool { return !t.Enabled && t.DeleteOnDisable }

func typedTiering(v map[string]Value) Tiering {
	return Tiering{Enabled: v[RemoteStorageKey].Bool, CopyDisabled: v[RemoteCopyDisableKey].Bool, DeleteOnDisable: v[RemoteDeleteKey].Bool,
		LocalMs: v[LocalRetentionMsKey].Int, LocalBytes: v[LocalRetentionBytesKey].Int}
}

// TieringSwitches returns the three remote.* settings among a topic's overrides, which have no broker defaults. An
// invalid value counts as false. The limits in the result evict nothing.
func TieringSwitches(overrides map[string]string) Tiering {
	isTrue := func(key string) bool {
		text, set := overrides[key]
		if !set {
			return false
		}
		v, err := ParseValue(Bool, text)
		return err == nil && v.Bool
	}
	return Tiering{Enabled: isTrue(RemoteStorageKey), CopyDisabled: isTrue(RemoteCopyDisableKey), DeleteOnDisable: isTrue(RemoteDeleteKey),
		LocalMs: FollowsRetention, LocalBytes: FollowsRetention}
}

// CheckLocalRetention refuses a tiered topic whose disks would keep more than the topic keeps, as Kafka does. The
// error is a *ValueError.
func (t Topic) CheckLocalRetention() error {
	for _, limit := range []struct {
		key, totalKey string
		local, total  int64
	}{
		{LocalRetentionMsKey, "retention.ms", t.Tiering.LocalMs, t.RetentionMs},
		{LocalRetentionBytesKey, "retention.bytes", t.Tiering.LocalBytes, t.RetentionBytes},
	} {
		if t.Tiering.Enabled && limit.total >= 0 && (limit.local == -1 || limit.local > limit.total) {
			return &ValueError{Key: limit.key, Value: strconv.FormatInt(limit.local, 10),
				Cause: fmt.Sprintf("it keeps more than %s=%d, which limits the disks and the store together; raise %s or lower %s",
					limit.totalKey, limit.total, limit.totalKey, limit.key)}
		}
	}
	return nil
}

// IsLocalRetentionDefault reports whether a broker setting is log.local.retention.ms or log.local.retention.bytes.
func IsLocalRetentionDefault(name string) bool {
	return name == LocalRetentionMsDefaultKey || name == LocalRetentionBytesDefaultKey
}

// withLocalRetention returns the policy values with the built-in local retention added where the values have none.
func withLocalRetention(values map[string]string) map[string]string {
	if values == nil {
		return nil
	}
	builtIn := strconv.Itoa(FollowsRetention)
	all := map[string]string{LocalRetentionMsDefaultKey: builtIn, LocalRetentionBytesDefaultKey: builtIn}
	maps.Copy(all, values)
	return all
}

// IsImpliedByTiering reports whether a tiered topic would get this setting again if a client removed it.
func (b *Broker) IsImpliedByTiering(key, value string) bool {
	if key != DurabilityKey && key != "cleanup.policy" {
		return false
	}
	with, _ := resolveTopic(b, map[string]string{key: value}) // The controller has validated the value.
	if key == DurabilityKey {
		return with.Durability == DurabilityFsync
	}
	byDefault, _ := resolveTopic(b, nil) // Invalid settings leave the cleanup policy as it is.
	return !with.Compact && (byDefault.Compact || with.Delete == byDefault.Delete)
}

// MarkImplied changes the description of a tiered topic, so that its implied settings appear as defaults. A tool that
// removes undeclared overrides would otherwise remove them for ever. The stored override remains as the last synonym.
func (b *Broker) MarkImplied(list []Described) {
	for i, d := range list {
		if d.Source == SourceTopic && d.Value != nil && b.IsImpliedByTiering(d.Key.Name, *d.Value) {
			list[i].Source = SourceDefault
			list[i].Synonyms = []Competing{{Name: d.Key.Name, Value: d.Value, Source: SourceDefault}, d.Synonyms[0]}
		}
	}
}

// TieringLike returns the settings, as KEY=VALUE for a command, that tier a mirror like its source topic, whose effective
// settings are `ofSource`. It returns nil if the source topic evicts nothing.
func TieringLike(ofSource map[string]string) (settings []string) {
	if ms, err := strconv.ParseInt(ofSource[LocalRetentionMsKey], 10, 64); err == nil && ms >= 0 {
		settings = append(settings, LocalRetentionMsKey+"="+units.ExactMillis(ms))
	}
	if bytes, err := strconv.ParseInt(ofSource[LocalRetentionBytesKey], 10, 64); err == nil && bytes >= 0 {
		settings = append(settings, fmt.Sprintf("%s=%d", LocalRetentionBytesKey, bytes))
	}
	if len(settings) == 0 || !TieringSwitches(ofSource).Enabled {
		return nil
	}
	return append([]string{RemoteStorageKey + "=true"}, settings...)
}
