package controller

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

const cleanupPolicyKey = "cleanup.policy"

// HasTierRecord reports whether a partition of the topic has a meta.Tier record. A record outlasts
// remote.storage.enable=true for as long as the partition may have evicted records.
func HasTierRecord(image *meta.Image, t *meta.Topic) bool {
	return image.TierCount() > 0 && slices.ContainsFunc(t.Partitions, func(p meta.Partition) bool {
		return image.Tier(kafka.TopicIDPartition{TopicID: t.ID, Partition: p.Index}) != nil
	})
}

func isTiered(image *meta.Image, t *meta.Topic) bool {
	return policy.TieringSwitches(t).Enabled || HasTierRecord(image, t)
}

// isTieringSetting reports whether a topic setting decides which records a tiered topic keeps, or where.
func isTieringSetting(key string) bool {
	return slices.Contains([]string{config.RemoteStorageKey, config.RemoteCopyDisableKey, config.RemoteDeleteKey, config.DurabilityKey,
		config.LocalRetentionMsKey, config.LocalRetentionBytesKey, "retention.ms", "retention.bytes", cleanupPolicyKey}, key)
}

// tieringChange is a change of a topic's own settings, as far as tiered storage is concerned. `before` is nil for a
// new topic.
type tieringChange struct {
	name          string
	before, after map[string]string
	hasRecord     bool
	// isCopy is true for a new mirror or restored topic. Such a topic is created even if it cannot evict yet, because
	// a refusal would keep its records from being saved.
	isCopy bool
}

func (c tieringChange) isTiered() bool { return c.hasRecord || config.TieringSwitches(c.after).Enabled }

// pin gives a tiered topic its own durability and cleanup.policy where it has none. No later change of the cluster's
// defaults or of a broker's file can then compact the topic or stop its syncs.
func (c tieringChange) pin(d *decision) {
	if !c.isTiered() {
		return
	}
	if _, own := c.after[config.DurabilityKey]; !own {
		c.after[config.DurabilityKey] = config.DurabilityFsync.String()
	}
	if _, own := c.after[cleanupPolicyKey]; !own {
		byDefault, _ := d.settings().TopicInForce(nil) // Invalid settings leave the cleanup policy as it is.
		c.after[cleanupPolicyKey] = policy.CleanupOf(byDefault)
		wasTiered := c.hasRecord || config.TieringSwitches(c.before).Enabled
		if old, had := c.before[cleanupPolicyKey]; had && wasTiered && byDefault.Compact {
			c.after[cleanupPolicyKey] = old
		}
	}
}

// check refuses settings with which a topic cannot be tiered. `settings` are the effective settings after the change.
func (c tieringChange) check(d *decision, settings config.Topic) *Error {
	if !c.isTiered() {
		return nil
	}
	if kafka.IsInternalTopic(c.name) {
		return refuse(kafka.ErrInvalidConfig, "%s cannot be tiered, because it contains %s, which brokers must read while the store is "+
			"down: leave %s out", c.name, contentOf(c.name), config.RemoteStorageKey)
	}
	wasEnabled := config.TieringSwitches(c.before).Enabled
	switch conflict, why, fix := tieringConflict(settings); {
	case conflict == "":
	case !settings.Tiering.Enabled:
		return refuse(kafka.ErrInvalidConfig, "topic %s cannot have %s while the store may have the only copy of its old records, because "+
			"%s. Wait until retention has deleted those records, or delete them with %s=true", c.name, conflict, why,
			config.RemoteDeleteKey)
	case wasEnabled:
		return refuse(kafka.ErrInvalidConfig, "topic %s is tiered and cannot have %s, because %s. Set %s=false first", c.name, conflict,
			why,
			config.RemoteStorageKey)
	default:
		return refuse(kafka.ErrInvalidConfig, "topic %s cannot be tiered with %s, because %s. Set %s, or leave %s out", c.name, conflict,
			why,
			fix, config.RemoteStorageKey)
	}
	if c.isCopy {
		return nil
	}
	if settings.Tiering.Enabled && !wasEnabled {
		if err := d.checkArchiveForTiering(c.name); err != nil {
			return err
		}
	}
	// A local retention above the total retention is refused only if this change causes it, not if a changed default did.
	was, _ := config.ResolveTopic(d.settings(), c.before) // Invalid settings yield the zero Topic, which has no contradiction.
	is, _ := config.ResolveTopic(d.settings(), c.after)
	if err, old := is.CheckLocalRetention(), was.CheckLocalRetention(); err != nil && (old == nil || old.Error() != err.Error()) {
		return refusedSetting(err)
	}
	return nil
}

// tieringConflict returns the first setting that a tiered topic cannot have, the reason, and the setting to use
// instead. All are empty if there is no such setting.
func tieringConflict(settings config.Topic) (conflict, why, fix string) {
	switch {
	case settings.Compact:
		return cleanupPolicyKey + "=" + policy.CleanupOf(settings), "records in the store cannot be compacted", cleanupPolicyKey + "=delete"
	case settings.Unarchived:
		return config.ArchiveEnableKey + "=false", "evicted records are read from the topic's backup", config.ArchiveEnableKey + "=true"
	case settings.Durability == config.DurabilityPageCache:
		return config.DurabilityKey + "=page-cache", "a power failure could give other records the offsets of records in the store",
			config.DurabilityKey + "=fsync"
	}
	return "", "", ""
}

func (d *decision) checkArchiveForTiering(topic string) *Error {
	switch a := d.image.Archive(); {
	case a == nil:
		return refuse(kafka.ErrInvalidConfig, "topic %s cannot be tiered, because the cluster has no archive to keep its old records: set "+
			"%s on every broker, and run `holdfast archive init`", topic, config.ArchiveURLKey)
	case !a.IsOwned():
		return refuse(kafka.ErrInvalidConfig, "topic %s cannot be tiered, because this cluster does not own archive %s (%s): "+
			"`holdfast archive status` says what to do", topic, a.ID, a.Ownership)
	case a.Hazard != "":
		return refuse(kafka.ErrInvalidConfig, "topic %s cannot be tiered, because %s: remove that rule, and run `holdfast archive check`",
			topic, a.Hazard)
	}
	return nil
}
