package config

import (
	"fmt"
	"maps"
	"strconv"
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
