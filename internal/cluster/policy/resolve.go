package policy

import (
	"fmt"
	"maps"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Of is the policy of a topic, with its other settings, as a broker with that file obeys it. For many topics,
// call Settings once and InForce for each.
func Of(file *config.Broker, self kafka.BrokerID, image *meta.Image, t *meta.Topic) config.Topic {
	settings, _ := InForce(Settings(file, self, image), t) // a doubt shows in the limits
	return settings
}

// InForce is TopicInForce for a topic of the metadata. Nothing is removed from one that is deleted. After an undelete only
// retention.bytes counts for a while: the records have aged meanwhile, but have not become more. In a compacted topic it waits,
// too: replaced values pile up during the hold, and would push out keys that are nowhere else.
//
// A mirror has no retention of its own: it follows the start of its source. The groups that a standby names are the source's.
func InForce(b *config.Broker, t *meta.Topic) (config.Topic, []config.Doubt) {
	settings, doubts := b.TopicInForce(t.Configs)
	if t.IsHeld() {
		held, _ := b.Holding("the topic is deleted, or was lately").TopicInForce(t.Configs) // the same doubts
		if t.Deleted == nil && !settings.Compact {
			held.RetentionBytes = settings.RetentionBytes
		}
		settings = held
	}
	if t.Mirror.IsReturning() {
		settings, _ = b.Holding("the topic is on its way back to its source").TopicInForce(t.Configs) // the same doubts
	}
	settings.Mirrored, settings.Copied = t.Mirror != nil, t.Mirror.IsCopying()
	if t.Mirror.IsCopying() {
		settings.RetentionMs, settings.RetentionBytes = -1, -1
	}
	if t.Mirror.IsStandby() {
		settings.Groups = ""
	}
	return settings, doubts
}

// Settings are those of a broker with that file, once it has applied the image.
func Settings(file *config.Broker, self kafka.BrokerID, image *meta.Image) *config.Broker {
	d := Read(image)
	b := d.Over(file.InForce(image.Config(meta.ClusterResource()), image.Config(meta.BrokerResource(self))))
	switch {
	case image.FeatureLevel() < meta.LevelDeletion:
		return b
	case d.Stored == nil && len(d.Unheard()) > 0:
		return b.Holding(fmt.Sprintf("the cluster has not heard yet what the file of %s keeps. Start it, or remove it with "+
			"`holdfast cluster unregister`", brokersText(d.Unheard())))
	case d.Stored == nil:
		return b.Holding("the cluster has not stored its defaults yet")
	case isUnstated(file, self, image):
		return b.Holding("the cluster has not heard yet what this broker's file keeps")
	}
	return b
}

// HoldsAll reports whether the metadata keeps every broker from deleting, whatever its file says.
func HoldsAll(image *meta.Image) bool {
	return isPaused(image) || image.FeatureLevel() >= meta.LevelDeletion && image.Stored() == nil
}

// Over returns a broker's settings with the defaults in force in place of its own, if any are stored.
func (d Defaults) Over(b *config.Broker) *config.Broker {
	if d.Stored == nil {
		return b
	}
	return b.WithPolicy(d.InForce(), d.Stored)
}

// Due reports whether a broker has to state its file: the metadata has another or none, or the stored defaults
// are behind, as after an unheard broker was removed.
func Due(file *config.Broker, self kafka.BrokerID, image *meta.Image) bool {
	if image.FeatureLevel() < meta.LevelDeletion || !isHost(image, self) {
		return false
	}
	return isUnstated(file, self, image) || !Read(image).IsSettled()
}

func isUnstated(file *config.Broker, self kafka.BrokerID, image *meta.Image) bool {
	stated := image.Stated(self)
	return isHost(image, self) && (stated == nil || !maps.Equal(stated.Values, file.Stated()))
}

func isHost(image *meta.Image, id kafka.BrokerID) bool {
	b := image.Broker(id)
	return b != nil && b.Role.HoldsPartitions()
}
