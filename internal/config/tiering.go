package config

// The names of the topic settings for tiered storage, which are Kafka's.
const (
	RemoteStorageKey       = "remote.storage.enable"
	RemoteCopyDisableKey   = "remote.log.copy.disable"
	RemoteDeleteKey        = "remote.log.delete.on.disable"
	LocalRetentionMsKey    = "local.retention.ms"
	LocalRetentionBytesKey = "local.retention.bytes"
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

func typedTiering(v map[string]Value) Tiering {
	return Tiering{Enabled: v[RemoteStorageKey].Bool, CopyDisabled: v[RemoteCopyDisableKey].Bool, DeleteOnDisable: v[RemoteDeleteKey].Bool,
		LocalMs: v[LocalRetentionMsKey].Int, LocalBytes: v[LocalRetentionBytesKey].Int}
}
