package policy

import (
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Change is a setting of a topic, offsets.retention.minutes, archive.history.ms or deletion.paused, with its value in force before
// and after.
type Change struct {
	Key, From, To string
}

// DeletesMore lists the settings by which records may go that were kept before. A limit that has no effect
// under the cleanup policy does not count.
func DeletesMore(before, after config.Topic) (list []Change) {
	expires := func(t config.Topic) bool { return t.Delete && (t.RetentionMs >= 0 || t.RetentionBytes >= 0) }
	if expires(after) && !before.Delete || after.Compact && !before.Compact {
		list = append(list, Change{"cleanup.policy", CleanupOf(before), CleanupOf(after)})
	}
	lower := func(key string, from, to int64) {
		if uint64(to) < uint64(from) { // -1 is beyond every limit
			list = append(list, Change{key, strconv.FormatInt(from, 10), strconv.FormatInt(to, 10)})
		}
	}
	if after.Unarchived && !before.Unarchived {
		list = append(list, Change{config.ArchiveEnableKey, "true", "false"})
	}
	if len(before.Groups.Without(after.Groups)) > 0 {
		list = append(list, Change{config.GroupsKey, string(before.Groups), string(after.Groups)})
	}
	if before.Groups != "" && after.Groups != "" {
		lower(config.GroupsMaxKey, before.GroupsMaxMs, after.GroupsMaxMs)
	}
	if after.Delete {
		lower("retention.ms", before.RetentionMs, after.RetentionMs)
		lower("retention.bytes", before.RetentionBytes, after.RetentionBytes)
	}
	if after.Compact {
		lower("min.compaction.lag.ms", before.MinCompactionLagMs, after.MinCompactionLagMs)
		lower("delete.retention.ms", before.DeleteRetentionMs, after.DeleteRetentionMs)
	}
	return list
}

// CleanupOf is the value of a topic's cleanup.policy.
func CleanupOf(t config.Topic) string {
	var words []string
	if t.Compact {
		words = append(words, "compact")
	}
	if t.Delete {
		words = append(words, "delete")
	}
	return strings.Join(words, ",")
}

// Shortening is a change that deletes more.
type Shortening struct {
	Change
	Topics []string // that it concerns, sorted; none for the expiry of offsets and the end of a pause
}

// Shortened lists what deletes more in the later image, of the topics that both have. A change during a pause
// counts when it is made. The first stored defaults shorten nothing. touched has at least the topics whose own
// settings differ; under the same defaults no other is looked at.
func Shortened(file *config.Broker, self kafka.BrokerID, before, after *meta.Image, touched []kafka.TopicID) (list []Shortening) {
	if before.Stored() == nil && after.Stored() != nil {
		return nil
	}
	was, is := unpaused(file, self, before), unpaused(file, self, after)
	if isPaused(before) && !isPaused(after) {
		list = append(list, Shortening{Change: Change{config.DeletionPausedKey, "true", "false"}})
	}
	if is.OffsetsRetention < was.OffsetsRetention {
		minutes := func(d time.Duration) string { return strconv.FormatInt(int64(d/time.Minute), 10) }
		c := Change{config.OffsetsRetentionKey, minutes(was.OffsetsRetention), minutes(is.OffsetsRetention)}
		list = append(list, Shortening{Change: c})
	}
	if from, to := was.Archive.History.Milliseconds(), is.Archive.History.Milliseconds(); to < from && after.Archive() != nil {
		c := Change{config.ArchiveHistoryKey, strconv.FormatInt(from, 10), strconv.FormatInt(to, 10)}
		list = append(list, Shortening{Change: c})
	}
	changes := func(from, to map[string]string) []Change {
		x, _ := was.TopicInForce(from) // a doubt shows in the limits
		y, _ := is.TopicInForce(to)
		return DeletesMore(x, y)
	}
	plain := changes(nil, nil)
	sameDefaults := maps.Equal(defaultsOf(was), defaultsOf(is))
	at := map[Change]int{}
	topics := after.EachTopic()
	if sameDefaults {
		topics = byName(after, touched)
	}
	for t := range topics {
		old := before.TopicByID(t.ID)
		if old == nil || t.Deleted != nil || sameDefaults && maps.Equal(old.Configs, t.Configs) {
			continue
		}
		found := plain
		if len(old.Configs)+len(t.Configs) > 0 {
			found = changes(old.Configs, t.Configs)
		}
		for _, c := range found {
			if _, listed := at[c]; !listed {
				at[c], list = len(list), append(list, Shortening{Change: c})
			}
			list[at[c]].Topics = append(list[at[c]].Topics, t.Name)
		}
	}
	return list
}

// KeptForDeleted are the settings that deleted topics need as their own, so that the later image's defaults delete no more of them.
func KeptForDeleted(file *config.Broker, self kafka.BrokerID, before, after *meta.Image) (kept []*meta.Config) {
	was, is := unpaused(file, self, before), unpaused(file, self, after)
	if before.Stored() == nil && after.Stored() != nil || maps.Equal(defaultsOf(was), defaultsOf(is)) {
		return nil
	}
	for _, t := range after.DeletedTopics() {
		old, _ := was.TopicInForce(t.Configs) // a doubt shows in the limits
		own := map[string]string{}
		maps.Copy(own, t.Configs)
		for range 2 { // a cleanup.policy that is kept may give other lowered limits an effect
			next, _ := is.TopicInForce(own)
			for _, c := range DeletesMore(old, next) {
				if _, isOwn := own[c.Key]; !isOwn {
					own[c.Key] = c.From
					kept = append(kept, &meta.Config{Resource: meta.TopicResource(t.Name), Key: c.Key, Value: &c.From})
				}
			}
		}
	}
	return kept
}

// byName goes over those of the topics that exist, in the order of their names.
func byName(image *meta.Image, ids []kafka.TopicID) iter.Seq[*meta.Topic] {
	var list []*meta.Topic
	for _, id := range ids {
		if t := image.TopicByID(id); t != nil {
			list = append(list, t)
		}
	}
	slices.SortFunc(list, func(x, y *meta.Topic) int { return strings.Compare(x.Name, y.Name) })
	return slices.Values(list)
}

// defaultsOf is equal for two settings under which every topic has the same policy.
func defaultsOf(b *config.Broker) map[string]string {
	values := map[string]string{}
	for _, d := range b.DescribeTopic(nil, 1) {
		if d.Value != nil {
			values[d.Key.Name] = *d.Value
		}
	}
	for _, d := range b.Doubts() {
		values["doubt of "+d.Err.Key] = ""
	}
	return values
}

func unpaused(file *config.Broker, self kafka.BrokerID, image *meta.Image) *config.Broker {
	cluster := maps.Clone(image.Config(meta.ClusterResource()))
	delete(cluster, config.DeletionPausedKey)
	return Read(image).Over(file.InForce(cluster, image.Config(meta.BrokerResource(self))))
}

func isPaused(image *meta.Image) bool { return Pauses(image.Config(meta.ClusterResource())) }

// Pauses reports whether the dynamic settings of a cluster pause deletion. A value that does not parse does.
func Pauses(cluster map[string]string) bool {
	text, set := cluster[config.DeletionPausedKey]
	return set && !strings.EqualFold(strings.TrimSpace(text), "false")
}

// Weakened lists the defaults in force that are less safe after a change than before. Until defaults are
// stored, that is asked of each broker.
func Weakened(before, after Defaults) (keys []string) {
	for _, key := range config.PolicyKeys() {
		was, is := before.used(key), after.used(key)
		for i := range min(len(was), len(is)) {
			if Safer(key, is[i], was[i]) != is[i] {
				keys = append(keys, key)
			}
		}
	}
	return slices.Compact(keys)
}

// used is the default that each broker obeys.
func (d Defaults) used(key string) (values []string) {
	for _, h := range d.Hosts {
		values = append(values, d.UsedBy(h, key))
	}
	return values
}

// UsedBy is the default that one of the brokers obeys.
func (d Defaults) UsedBy(h Host, key string) string {
	_, own := h.Dynamic[key]
	switch dynamic, set := d.Cluster[key]; {
	case d.Stored != nil:
		return d.inForce(key)
	case set && !own:
		return dynamic
	}
	return h.alone(key)
}
