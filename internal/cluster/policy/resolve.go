package policy

import (
	"fmt"
	"maps"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Of returns a topic's effective configuration on the broker `self`, whose configuration file is `file`. For many
// topics, it is cheaper to call Settings once and InForce for each topic.
func Of(file *config.Broker, self kafka.BrokerID, image *meta.Image, t *meta.Topic) config.Topic {
	// Invalid settings can be ignored here, because the returned limits already account for them.
	settings, _ := InForce(Settings(file, self, image), t)
	return settings
}

// InForce returns the effective configuration of a topic in the metadata, and its invalid settings. It extends
// config.Broker.TopicInForce as follows.
//
// Removed settings still count; see Overrides.
//
// Nothing is removed from a deleted topic. For a while after an undelete, only retention.bytes applies, because the
// records have aged in the meantime but have not grown. In a compacted topic retention.bytes is suspended too,
// because superseded values pile up while compaction is held, and would push out the only records of other keys.
//
// A mirror has no retention of its own, and follows its source's log start offset. On a standby, `retention.groups`
// is ignored, because it names groups of the source cluster.
func InForce(b *config.Broker, t *meta.Topic) (config.Topic, []config.InvalidSetting) {
	own := Overrides(b, t)
	settings, invalid := b.TopicInForce(own)
	if t.IsHeld() {
		// The invalid settings are the same as above.
		held, _ := b.WithDeletionPaused("the topic is deleted, or was lately").TopicInForce(own)
		if t.Deleted == nil && !settings.Compact {
			held.RetentionBytes = settings.RetentionBytes
		}
		if t.Deleted == nil { // Eviction deletes no record.
			held.Tiering = settings.Tiering
		}
		settings = held
	}
	if t.Mirror.IsFailingBack() {
		// The invalid settings are the same as above.
		settings, _ = b.WithDeletionPaused("the topic is in a failback to its source").TopicInForce(own)
	}
	settings.Mirrored, settings.Copied = t.Mirror != nil, t.Mirror.IsCopying()
	_, settings.PolicyRemoved = t.RemovedValue(cleanupKey)
	if t.Mirror.IsCopying() {
		settings.RetentionMs, settings.RetentionBytes = -1, -1
	}
	if t.Mirror.IsStandby() {
		settings.Groups = ""
	}
	return settings, invalid
}

// Settings returns the effective configuration of the broker `self`, given its configuration file and the metadata
// image. Deletion is suspended in the result while the metadata lacks stored defaults or this broker's file values.
func Settings(file *config.Broker, self kafka.BrokerID, image *meta.Image) *config.Broker {
	d := Read(image)
	b := d.ApplyTo(file.InForce(image.Config(meta.ClusterResource()), image.Config(meta.BrokerResource(self))))
	switch {
	case d.Stored == nil && len(d.Unreported()) > 0:
		return b.WithDeletionPaused(fmt.Sprintf("the cluster has not heard yet what the file of %s keeps. Start it, or remove it with "+
			"`holdfast cluster unregister`", brokersText(d.Unreported())))
	case d.Stored == nil:
		return b.WithDeletionPaused("the cluster has not stored its defaults yet")
	case isFileUnreported(file, self, image):
		return b.WithDeletionPaused("the cluster has not heard yet what this broker's file keeps")
	}
	return b
}

// IsDeletionHeld reports whether the metadata forbids all brokers to delete data, regardless of their files:
// deletion is paused, or the first defaults have yet to be stored.
func IsDeletionHeld(image *meta.Image) bool {
	return isPaused(image) || image.Stored() == nil
}

// ApplyTo returns a broker's configuration with its own defaults replaced by the cluster's defaults in force. It
// returns `b` unchanged if no defaults are stored yet.
func (d Defaults) ApplyTo(b *config.Broker) *config.Broker {
	if d.Stored == nil {
		return b
	}
	return b.WithPolicy(d.InForce(), d.Stored)
}

// MustReportFile reports whether the broker has to report its configuration file to the controller. That is the
// case if the metadata has different values for the broker or none, or if the stored defaults are out of date, for
// example after a broker that never reported was removed.
func MustReportFile(file *config.Broker, self kafka.BrokerID, image *meta.Image) bool {
	if !isHost(image, self) {
		return false
	}
	return isFileUnreported(file, self, image) || !Read(image).IsSettled()
}

func isFileUnreported(file *config.Broker, self kafka.BrokerID, image *meta.Image) bool {
	stated := image.Stated(self)
	return isHost(image, self) && (stated == nil || !maps.Equal(stated.Values, file.StaticPolicy()))
}

func isHost(image *meta.Image, id kafka.BrokerID) bool {
	b := image.Broker(id)
	return b != nil && b.Role.HoldsPartitions()
}
