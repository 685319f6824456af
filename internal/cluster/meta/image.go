package meta

import (
	"bytes"
	"cmp"
	"iter"
	"maps"
	"slices"

	"holdfast/internal/cluster/reach"
	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/security/quota"
)

// Image is the whole metadata at one offset of the metadata log. It never
// changes: Apply returns another one and shares the rest. What its methods
// return belongs to the image and must not be changed either.
type Image struct {
	offset     kafka.Offset
	cluster    Cluster
	topics     ordered.Map[string, *Topic]
	topicsByID ordered.Map[kafka.TopicID, *Topic]
	partitions int
	unsettled  partitionSet                    // see Unsettled
	reshaping  partitionSet                    // see Reshaping
	hosted     map[kafka.BrokerID]partitionSet // see Hosted
	minISRs    ordered.Map[minISRGroup, int]   // how many partitions each has, see OffDefaultMinISR
	factors    []int                           // topics by replication factor, see TopicsBelow
	shares     map[kafka.BrokerID]BrokerLoad   // see LoadOf
	dotted     ordered.Map[string, string]     // names with a dot, by their Folded form
	tight      ordered.Map[string, struct{}]   // see NeedingAllReplicas
	brokers    ordered.Map[kafka.BrokerID, *Broker]
	configs    map[string]map[string]string           // of brokers, by resource name; "" is the cluster
	groups     ordered.Map[string, map[string]string] // their settings, by name
	defaults   defaults
	producers  ProducerIDs
	// leaderEpochs is LeaderEpochs.Next.
	leaderEpochs kafka.LeaderEpoch
	rules        *access.Rules
	credentials  ordered.Map[credentialKey, *Credential]
	quotas       *quota.Limits
	incidents    incidents

	departures ordered.Map[kafka.BrokerID, *Departure]
	balancing  bool
	odd        ordered.Map[string, kafka.TopicID] // see oddKey
	// removing indexes the topics that are not deleted and have removed settings, by removingKey.
	removing ordered.Map[string, kafka.TopicID]
	deleted  TopicTotals

	balanceSpent []SpentHour // see BalanceSpending

	demotions ordered.Map[kafka.BrokerID, *Demotion]
	demoted   *Demotion // one of them, see Demoted

	brokenLinks reach.Broken

	links     ordered.Map[string, *Link]
	omissions ordered.Map[omissionKey, *Omission]
	backups   backups
	tiers     ordered.Map[kafka.TopicIDPartition, *Tier]
	restores  []*Restore

	usedIDs ordered.Map[kafka.TopicID, *Tier] // see MayHaveHadTopic; the values are the records for snapshots
}

// Topic is a topic with its partitions, which are 0 to n-1 without a gap.
type Topic struct {
	ID         kafka.TopicID
	Name       string
	Partitions []Partition
	Configs    map[string]string // only what was set; nil when nothing was
	// Removed lists the removed settings that still keep records. Package policy combines them with Configs.
	Removed []RemovedSetting
	// OldProducers and Directory are what TopicRecord says.
	OldProducers kafka.ProducerID
	Directory    string
	// FirstAdded is the index of the first partition that was added to the existing topic, or 0. See AddedPartitions.
	FirstAdded kafka.PartitionIndex
	CutOffs    []*CutOff // the oldest first
	Lifecycle
	Mirror *Mirror // nil: it was not created as one
	losses ordered.Map[kafka.PartitionIndex, *LossRanges]
}

// Partition is one partition of an image. Copying it copies a pointer: the record
// behind it never changes, so that changing one of many partitions costs little.
type Partition struct {
	*PartitionRecord
}

// Partition returns the partition of that index; ok is false when the topic has
// no such one.
func (t *Topic) Partition(index kafka.PartitionIndex) (p Partition, ok bool) {
	if index < 0 || int(index) >= len(t.Partitions) {
		return Partition{}, false
	}
	return t.Partitions[index], true
}

// Empty returns the image before the first record, at NoOffset.
func Empty() *Image {
	return &Image{
		offset:     kafka.NoOffset,
		topics:     ordered.New[string, *Topic](cmp.Compare[string]),
		topicsByID: ordered.New[kafka.TopicID, *Topic](compareTopicIDs),
		brokers:    ordered.New[kafka.BrokerID, *Broker](cmp.Compare[kafka.BrokerID]),
		producers:  ProducerIDs{Broker: kafka.NoBroker, Epoch: EpochOfEntry},
		rules:      access.None(),
		unsettled:  newPartitionSet(),
		reshaping:  newPartitionSet(),
		minISRs:    ordered.New[minISRGroup, int](minISRGroup.compare),
		tight:      ordered.New[string, struct{}](cmp.Compare[string]),
		dotted:     ordered.New[string, string](cmp.Compare[string]),
		groups:     ordered.New[string, map[string]string](cmp.Compare[string]),

		credentials: ordered.New[credentialKey, *Credential](credentialKey.compare),
		quotas:      quota.None(),
		departures:  ordered.New[kafka.BrokerID, *Departure](cmp.Compare[kafka.BrokerID]),
		demotions:   ordered.New[kafka.BrokerID, *Demotion](cmp.Compare[kafka.BrokerID]),
		links:       ordered.New[string, *Link](cmp.Compare[string]),
		omissions:   ordered.New[omissionKey, *Omission](omissionKey.compare),
		backups:     newBackups(nil),
		tiers:       ordered.New[kafka.TopicIDPartition, *Tier](comparePartitions),
		usedIDs:     ordered.New[kafka.TopicID, *Tier](compareTopicIDs),
		odd:         ordered.New[string, kafka.TopicID](cmp.Compare[string]),
		removing:    ordered.New[string, kafka.TopicID](cmp.Compare[string]),
	}
}

func compareTopicIDs(a, b kafka.TopicID) int { return bytes.Compare(a[:], b[:]) }

// Offset is the offset of the last entry that was applied, NoOffset in Empty.
func (i *Image) Offset() kafka.Offset { return i.offset }

// ClusterID names the cluster; zero before its first record.
func (i *Image) ClusterID() kafka.ClusterID { return i.cluster.ID }

// FeatureLevel is the level in force; 0 before the first record.
func (i *Image) FeatureLevel() FeatureLevel { return i.cluster.FeatureLevel }

// TopicByName returns the topic, nil when there is none. Like the methods below it finds deleted ones, too: see Served.
func (i *Image) TopicByName(name string) *Topic {
	t, _ := ordered.Get(i.topics, name)
	return t
}

// TopicByID returns the topic, nil when there is none.
func (i *Image) TopicByID(id kafka.TopicID) *Topic {
	t, _ := ordered.Get(i.topicsByID, id)
	return t
}

// Topics lists the topics in the order of their names.
func (i *Image) Topics() []*Topic {
	return slices.AppendSeq(make([]*Topic, 0, i.topics.Len()), ordered.Values(i.topics))
}

// EachTopic goes over the topics in the order of their names.
func (i *Image) EachTopic() iter.Seq[*Topic] { return ordered.Values(i.topics) }

// TopicsNotIn lists the topics that another image lacks, or may have in another state. It costs what has changed between them.
func (i *Image) TopicsNotIn(other *Image) []*Topic { return ordered.NotIn(i.topics, other.topics) }

// TopicCount is the number of topics.
func (i *Image) TopicCount() int { return i.topics.Len() }

// PartitionCount is the number of partitions of all topics.
func (i *Image) PartitionCount() int { return i.partitions }

// TopicConfig is what was set for the topic; nil when nothing was, or when there
// is no such topic.
func (i *Image) TopicConfig(name string) map[string]string {
	if t := i.TopicByName(name); t != nil {
		return t.Configs
	}
	return nil
}

// Config is what was set for a resource; nil when nothing was.
func (i *Image) Config(r Resource) map[string]string {
	switch r.Type {
	case ResourceTopic:
		return i.TopicConfig(r.Name)
	case ResourceGroup:
		settings, _ := ordered.Get(i.groups, r.Name)
		return settings
	}
	return i.configs[r.Name]
}

// BrokerResources lists the brokers, and the cluster, for which something was
// set, in the order of their names.
func (i *Image) BrokerResources() []Resource {
	var list []Resource
	for _, name := range slices.Sorted(maps.Keys(i.configs)) {
		list = append(list, Resource{ResourceBroker, name})
	}
	return list
}

// Broker returns the registration, nil when there is none.
func (i *Image) Broker(id kafka.BrokerID) *Broker {
	b, _ := ordered.Get(i.brokers, id)
	return b
}

// Brokers lists the registrations in the order of their ids.
func (i *Image) Brokers() []*Broker {
	return slices.AppendSeq(make([]*Broker, 0, i.brokers.Len()), ordered.Values(i.brokers))
}

// Hosts are the brokers that hold partitions: all but those that are only controllers.
func (i *Image) Hosts() []*Broker {
	return slices.DeleteFunc(i.Brokers(), func(b *Broker) bool { return !b.Role.HoldsPartitions() })
}

// ProducerIDs says how far producer ids were handed out.
func (i *Image) ProducerIDs() ProducerIDs { return i.producers }

// FirstLeaderEpoch is the one in which new partitions begin: above those of every topic that
// was deleted.
func (i *Image) FirstLeaderEpoch() kafka.LeaderEpoch { return i.leaderEpochs }

// Rules say who may do what.
func (i *Image) Rules() *access.Rules { return i.rules }

// Credential returns what a user's password is checked against, nil when the user has none
// for the mechanism.
func (i *Image) Credential(user string, mechanism Mechanism) *Credential {
	c, _ := ordered.Get(i.credentials, credentialKey{user, mechanism})
	return c
}

// CredentialCount is how many there are.
func (i *Image) CredentialCount() int { return i.credentials.Len() }

// Credentials lists all of them in the order of user and mechanism.
func (i *Image) Credentials() []*Credential {
	return slices.AppendSeq(make([]*Credential, 0, i.credentials.Len()), ordered.Values(i.credentials))
}

// Quotas say how much clients may use.
func (i *Image) Quotas() *quota.Limits { return i.quotas }

// appendMembers appends the registrations, and what stands beside them.
func (i *Image) appendMembers(out []Record) []Record {
	for b := range ordered.Values(i.brokers) {
		out = append(out, b)
	}
	for d := range i.Departures() {
		out = append(out, d)
	}
	for d := range ordered.Values(i.demotions) {
		out = append(out, d)
	}
	if len(i.brokenLinks) > 0 {
		out = append(out, &BrokenPeerLinks{Pairs: i.brokenLinks})
	}
	return out
}

// Records is the image as records: applying them to Empty as one entry at Offset
// gives an equal image. Equal images give equal records.
func (i *Image) Records() []Record {
	out := make([]Record, 0, 2*i.topics.Len()+i.partitions+i.backups.manifests.Len()+4*i.brokers.Len())
	if !i.cluster.ID.IsZero() {
		c := i.cluster
		out = append(out, &c)
	}
	out = i.appendMembers(out)
	if i.balancing {
		out = append(out, &Balancing{On: true})
	}
	if len(i.balanceSpent) > 0 {
		out = append(out, &BalanceSpending{Hours: i.balanceSpent})
	}
	out = i.defaults.appendRecords(out)
	for _, r := range i.BrokerResources() {
		out = appendConfigs(out, r, i.configs[r.Name])
	}
	for name, settings := range ordered.All(i.groups) {
		out = appendConfigs(out, GroupResource(name), settings)
	}
	for l := range i.Links() {
		out = append(out, l)
		for o := range i.Omissions(l.Name) {
			out = append(out, o)
		}
	}
	for t := range ordered.Values(i.topics) {
		out = t.appendRecords(out)
	}
	out = i.appendTiers(i.backups.appendRecords(out))
	for _, r := range i.restores {
		out = append(out, r)
	}
	if i.producers.Next > 0 {
		p := i.producers
		out = append(out, &p)
	}
	if i.leaderEpochs > 0 {
		out = append(out, &LeaderEpochs{Next: i.leaderEpochs})
	}
	for rule := range i.rules.All() {
		out = append(out, &ACL{Rule: rule})
	}
	for c := range ordered.Values(i.credentials) {
		out = append(out, c)
	}
	for of, values := range i.quotas.All() {
		for _, kind := range quota.Kinds() {
			if values[kind] > 0 {
				out = append(out, &Quota{Of: of, Limits: kind, Value: values[kind]})
			}
		}
	}
	for _, x := range i.Incidents() {
		out = append(out, x)
	}
	return out
}

// appendRecords appends the records that create the topic in its present state.
func (t *Topic) appendRecords(out []Record) []Record {
	out = append(out, &TopicRecord{ID: t.ID, Name: t.Name, OldProducers: t.OldProducers, Directory: t.Directory})
	if t.Lifecycle != (Lifecycle{}) {
		out = append(out, &TopicLifecycle{ID: t.ID, Name: t.Name, Lifecycle: t.Lifecycle})
	}
	if t.FirstAdded > 0 {
		out = append(out, &AddedPartitions{ID: t.ID, First: t.FirstAdded})
	}
	for _, c := range t.CutOffs {
		out = append(out, c)
	}
	if len(t.Removed) > 0 {
		out = append(out, &RemovedSettings{ID: t.ID, List: t.Removed})
	}
	if t.Mirror != nil {
		out = append(out, t.Mirror)
	}
	for l := range t.AllLossRanges() {
		out = append(out, l)
	}
	for _, p := range t.Partitions {
		out = append(out, p.PartitionRecord)
	}
	return appendConfigs(out, TopicResource(t.Name), t.Configs)
}

func appendConfigs(out []Record, r Resource, settings map[string]string) []Record {
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		value := settings[key]
		out = append(out, &Config{Resource: r, Key: key, Value: &value})
	}
	return out
}
