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

// Change is a change of one setting, with its effective value before and after. Key is a topic setting,
// offsets.retention.minutes, archive.history.ms or deletion.paused.
type Change struct {
	Key, From, To string
}

// DeletesMore returns the changes between two topic configurations that may delete records which were kept before.
// A lowered limit is ignored if it has no effect under the new cleanup policy.
func DeletesMore(before, after config.Topic) (list []Change) {
	expires := func(t config.Topic) bool { return t.Delete && (t.RetentionMs >= 0 || t.RetentionBytes >= 0) }
	if expires(after) && !before.Delete || after.Compact && !before.Compact {
		list = append(list, Change{"cleanup.policy", CleanupOf(before), CleanupOf(after)})
	}
	lower := func(key string, from, to int64) {
		if uint64(to) < uint64(from) { // As an unsigned number, -1 (unlimited) is larger than every limit.
			list = append(list, Change{key, strconv.FormatInt(from, 10), strconv.FormatInt(to, 10)})
		}
	}
	if after.Unarchived && !before.Unarchived {
		list = append(list, Change{config.ArchiveEnableKey, "true", "false"})
	}
	if after.Tiering.DeletesEvicted() && !before.Tiering.DeletesEvicted() {
		list = append(list, Change{config.RemoteDeleteKey, "not in effect", "true"})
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

// CleanupOf returns the topic's cleanup.policy as a string.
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

// Shortening is a configuration change that makes the cluster delete more data.
type Shortening struct {
	Change
	// Topics lists the affected topics, sorted. It is empty for cluster-wide changes, such as offset retention or
	// the end of a deletion pause.
	Topics []string
}

// Shortened returns the configuration changes between two metadata images that make the cluster delete more, for
// the topics that exist in both. A change during a deletion pause counts when it is made. Storing the first
// defaults does not count.
//
// `touched` must contain at least the topics whose own settings differ. If the defaults are unchanged, no other
// topic is examined.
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
		// Invalid settings can be ignored here, because the returned limits already account for them.
		x, _ := was.TopicInForce(from)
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
			// A removed setting counts if it is set again, so that restoring it changes nothing.
			setAgain := slices.DeleteFunc(slices.Clone(old.Removed), func(s meta.RemovedSetting) bool {
				_, isSet := t.Configs[s.Key]
				return !isSet
			})
			found = changes(WithRemoved(old.Configs, setAgain), t.Configs)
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

// KeptForDeleted returns the topic-level overrides that deleted topics need, so that the changed defaults in
// `after` do not delete more of their records.
func KeptForDeleted(file *config.Broker, self kafka.BrokerID, before, after *meta.Image) (kept []*meta.Config) {
	was, is := unpaused(file, self, before), unpaused(file, self, after)
	if before.Stored() == nil && after.Stored() != nil || maps.Equal(defaultsOf(was), defaultsOf(is)) {
		return nil
	}
	for _, t := range after.DeletedTopics() {
		// Invalid settings can be ignored here, because the returned limits already account for them.
		old, _ := was.TopicInForce(t.Configs)
		own := map[string]string{}
		maps.Copy(own, t.Configs)
		for range 2 { // Run twice, because pinning the old cleanup.policy may make other lowered limits take effect.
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

// byName iterates in name order over those topics in `ids` that exist.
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

// defaultsOf returns a broker configuration's topic defaults in comparable form. If two configurations give equal
// results, every topic has the same policy under both.
func defaultsOf(b *config.Broker) map[string]string {
	values := map[string]string{}
	for _, d := range b.DescribeTopic(nil, 1) {
		if d.Value != nil {
			values[d.Key.Name] = *d.Value
		}
	}
	for _, d := range b.InvalidSettings() {
		values["doubt of "+d.Err.Key] = ""
	}
	return values
}

func unpaused(file *config.Broker, self kafka.BrokerID, image *meta.Image) *config.Broker {
	cluster := maps.Clone(image.Config(meta.ClusterResource()))
	delete(cluster, config.DeletionPausedKey)
	return Read(image).ApplyTo(file.InForce(cluster, image.Config(meta.BrokerResource(self))))
}

func isPaused(image *meta.Image) bool { return Pauses(image.Config(meta.ClusterResource())) }

// Pauses reports whether the cluster's dynamic configuration pauses deletion. An unparsable value counts as paused.
func Pauses(cluster map[string]string) bool {
	text, set := cluster[config.DeletionPausedKey]
	return set && !strings.EqualFold(strings.TrimSpace(text), "false")
}

// Weakened returns the settings whose effective default is less safe in `after` than in `before`. Until defaults
// are stored, each broker's own default is compared.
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

// used returns each broker's effective default for a setting, in the order of d.Hosts.
func (d Defaults) used(key string) (values []string) {
	for _, h := range d.Hosts {
		values = append(values, d.UsedBy(h, key))
	}
	return values
}

// UsedBy returns the effective default of a setting on the broker `h`.
func (d Defaults) UsedBy(h BrokerValues, key string) string {
	_, own := h.Dynamic[key]
	switch dynamic, set := d.Cluster[key]; {
	case d.Stored != nil:
		return d.inForce(key)
	case set && !own:
		return dynamic
	}
	return h.standalone(key)
}
