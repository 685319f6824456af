package meta

import (
	"cmp"
	"maps"
	"slices"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
)

// Delta says what one entry changed. It is a value; its lists must not be
// changed.
type Delta struct {
	from, to    *Image
	topics      []kafka.TopicID
	partitions  []kafka.TopicIDPartition
	brokers     []kafka.BrokerID
	configs     bool
	groups      bool
	cluster     bool
	producerIDs bool
	security    bool
	quotas      bool
	incidents   bool
}

func comparePartitions(a, b kafka.TopicIDPartition) int {
	if c := compareTopicIDs(a.TopicID, b.TopicID); c != 0 {
		return c
	}
	return cmp.Compare(a.Partition, b.Partition)
}

// From is the image before the entry.
func (d Delta) From() *Image { return d.from }

// To is the image after the entry.
func (d Delta) To() *Image { return d.to }

// IsEmpty reports whether nothing but the offset moved.
func (d Delta) IsEmpty() bool {
	if d.to == nil {
		return true
	}
	return len(d.topics) == 0 && len(d.brokers) == 0 && !d.configs && !d.cluster && !d.producerIDs && !d.security && !d.quotas &&
		!d.incidents && !d.groups && isSameDepartures(d.from, d.to) && isSameLinks(d.from, d.to) &&
		slices.Equal(d.from.restores, d.to.restores) && slices.Equal(d.from.backups.appendRecords(nil), d.to.backups.appendRecords(nil)) &&
		slices.Equal(d.from.appendTiers(nil), d.to.appendTiers(nil))
}

// TopicIDs lists the topics that were made, removed or changed in a partition, a
// setting or their fate, in the order of their ids.
func (d Delta) TopicIDs() []kafka.TopicID { return d.topics }

// Partitions lists the partitions that were made, removed or changed, in the
// order of topic id and index.
func (d Delta) Partitions() []kafka.TopicIDPartition { return d.partitions }

// Brokers lists the brokers whose registrations, ranks or broken links changed or ended, in the order of
// their ids.
func (d Delta) Brokers() []kafka.BrokerID { return d.brokers }

// ConfigsOfBrokers reports whether a setting of a broker, or of all of them,
// changed, or something else that the defaults in force depend on.
func (d Delta) ConfigsOfBrokers() bool { return d.configs }

// Security reports whether an access rule or a credential changed.
func (d Delta) Security() bool { return d.security }

// partition looks a partition up, nil when there is none.
func (i *Image) partition(tp kafka.TopicIDPartition) *PartitionRecord {
	t := i.TopicByID(tp.TopicID)
	if t == nil {
		return nil
	}
	p, _ := t.Partition(tp.Partition)
	return p.PartitionRecord
}

// Partition looks a partition up; ok is false when there is none.
func (i *Image) Partition(tp kafka.TopicIDPartition) (p Partition, ok bool) {
	r := i.partition(tp)
	return Partition{r}, r != nil
}

// Difference is the delta between two images of one cluster, for whoever gets an
// image without the entries in between. It looks at everything.
func Difference(from, to *Image) Delta {
	d := Delta{from: from, to: to, cluster: from.cluster != to.cluster, producerIDs: from.producers != to.producers}
	d.security, d.quotas = !isSameSecurity(from, to), !isSameQuotas(from, to)
	d.incidents, d.groups = !isSameIncidents(from, to), !isSameGroups(from, to)
	d.configs = !maps.EqualFunc(from.configs, to.configs, maps.Equal[map[string]string, map[string]string])
	for t := range ordered.Values(from.topicsByID) {
		d.addTopic(t, to.TopicByID(t.ID))
	}
	for t := range ordered.Values(to.topicsByID) {
		if from.TopicByID(t.ID) == nil {
			d.addTopic(nil, t)
		}
	}
	slices.SortFunc(d.topics, compareTopicIDs)
	slices.SortFunc(d.partitions, comparePartitions)
	for b := range ordered.Values(to.brokers) {
		if old := from.Broker(b.ID); old == nil || old.Epoch != b.Epoch || old.String() != b.String() || old.Features != b.Features ||
			!isSameDemotion(from, to, b.ID) || !isSameReach(from.brokenLinks, to.brokenLinks, b.ID) {
			d.brokers = append(d.brokers, b.ID)
		}
	}
	for b := range ordered.Values(from.brokers) {
		if to.Broker(b.ID) == nil {
			d.brokers = append(d.brokers, b.ID)
		}
	}
	slices.Sort(d.brokers)
	d.configs = d.configs || d.changesDefaults()
	return d
}

// addTopic notes what differs between two states of a topic; nil: it is not there.
func (d *Delta) addTopic(from, to *Topic) {
	one, count := to, 0
	if to == nil {
		one = from
	}
	for index := range max(partitionsOf(from), partitionsOf(to)) {
		tp := kafka.TopicIDPartition{TopicID: one.ID, Partition: kafka.PartitionIndex(index)}
		x, y := recordOf(from, tp.Partition), recordOf(to, tp.Partition)
		if x != y && (x == nil || y == nil || x.PartitionEpoch != y.PartitionEpoch) {
			d.partitions = append(d.partitions, tp)
			count++
		}
	}
	if count > 0 || from == nil || to == nil || !from.IsSetLike(to) {
		d.topics = append(d.topics, one.ID)
	}
}

// IsSetLike reports whether two states of a topic have the same name, settings, fate and mirror.
func (t *Topic) IsSetLike(other *Topic) bool {
	return t.Name == other.Name && t.equal(other.Lifecycle) && maps.Equal(t.Configs, other.Configs) && t.Mirror.equal(other.Mirror) &&
		slices.Equal(t.Removed, other.Removed)
}

func partitionsOf(t *Topic) int {
	if t == nil {
		return 0
	}
	return len(t.Partitions)
}
