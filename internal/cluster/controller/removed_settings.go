package controller

import (
	"cmp"
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// ReleaseSettings is the command that lets the removals of topic settings take effect. It does nothing while deletion
// is paused. The reply lists each changed topic with its released settings.
type ReleaseSettings struct {
	// At is the cluster time, or 0 if it is unknown. The settings that are due by then are released.
	At kafka.Timestamp `json:"At"`
	// Full lists the brokers with nearly full disks. A topic with a replica there loses all of its removed settings.
	Full []kafka.BrokerID `json:"Full"`
}

// releasedTopicsMax limits the size of the metadata log entry of one ReleaseSettings.
const releasedTopicsMax = 1000

// HasEffect reports whether the command would release any setting.
func (c ReleaseSettings) HasEffect(image *meta.Image) bool { return len(c.released(image)) > 0 }

func (c ReleaseSettings) released(image *meta.Image) (list []TopicResult) {
	if policy.Pauses(image.Config(meta.ClusterResource())) {
		return nil
	}
	isOnFullDisk := func(p meta.Partition) bool { return slices.ContainsFunc(c.Full, p.HasReplica) }
	for t := range image.Served().WithRemovedSettings() {
		needsRoom, due := len(c.Full) > 0 && slices.ContainsFunc(t.Partitions, isOnFullDisk), map[string]string{}
		for _, s := range t.Removed {
			if needsRoom || s.Until <= c.At {
				due[s.Key] = s.Value
			}
		}
		if len(due) > 0 && len(list) < releasedTopicsMax {
			list = append(list, TopicResult{Name: t.Name, ID: t.ID, Configs: due})
		}
	}
	return list
}

func (c ReleaseSettings) decide(d *decision) (Reply, error) {
	reply := Reply{Topics: c.released(d.image)}
	for _, result := range reply.Topics {
		t := d.image.TopicByID(result.ID)
		d.setRemoved(t, slices.DeleteFunc(slices.Clone(t.Removed), func(s meta.RemovedSetting) bool {
			_, isReleased := result.Configs[s.Key]
			return isReleased
		}))
	}
	return reply, nil
}

func (d *decision) setRemoved(t *meta.Topic, list []meta.RemovedSetting) {
	if !slices.Equal(t.Removed, list) {
		d.emit(&meta.RemovedSettings{ID: t.ID, List: list})
	}
}

// removedAfter returns the topic's removed settings once the changes have left it with the overrides `after`. A
// setting that was removed earlier keeps its deadline, so a tool that repeats its request changes nothing.
func (c AlterConfigs) removedAfter(d *decision, t *meta.Topic, r ResourceChange, after map[string]string) []meta.RemovedSetting {
	list := slices.DeleteFunc(slices.Clone(t.Removed), func(s meta.RemovedSetting) bool {
		return slices.ContainsFunc(r.Changes, func(x ConfigChange) bool { return x.Key == s.Key && (x.Op != ConfigDelete || r.RemoveNow) })
	})
	keptFor := d.settings().Growth.DeletedKeptFor
	removed := maps.Clone(t.Configs)
	maps.DeleteFunc(removed, func(key, _ string) bool {
		_, remains := after[key]
		return remains || key == config.RemoteStorageKey && !HasTierRecord(d.image, t) // Without that record, nothing is evicted.
	})
	if len(removed) == 0 || r.RemoveNow || keptFor <= 0 {
		return list
	}
	until := cmp.Or(c.At, d.in.Now) + kafka.Timestamp(keptFor.Milliseconds())
	for key, value := range policy.Protecting(d.settings(), after, policy.WithRemoved(removed, list)) {
		if _, isListed := t.RemovedValue(key); !isListed {
			list = append(list, meta.RemovedSetting{Key: key, Value: value, Until: until})
		}
	}
	slices.SortFunc(list, func(x, y meta.RemovedSetting) int { return cmp.Compare(x.Key, y.Key) })
	return list
}

// removedInForce returns the value in force of a removed topic setting.
func (d *decision) removedInForce(r meta.Resource, key string) (value string, found bool) {
	if r.Type != meta.ResourceTopic {
		return "", false
	}
	t := d.image.TopicByName(r.Name)
	if _, found := t.RemovedValue(key); !found {
		return "", false
	}
	return policy.Overrides(d.settings(), t)[key], true
}

// postponeReleases moves the deadlines of the topic's removed settings by `ms` milliseconds.
func (d *decision) postponeReleases(t *meta.Topic, ms kafka.Timestamp) {
	list := slices.Clone(t.Removed)
	for i := range list {
		list[i].Until += ms
	}
	d.setRemoved(t, list)
}
