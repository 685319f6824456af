package controller

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

func (c CreateTopics) decide(d *decision) (Reply, error) {
	n := newNaming(d)
	n.own, n.needsFloor = c.Own, true
	for _, t := range c.Topics {
		n.asked[t.Name]++
	}
	var reply Reply
	for i := range c.Topics {
		t := &c.Topics[i]
		result := TopicResult{Name: t.Name}
		if err := d.createTopic(t, n, &result); err != nil {
			result = TopicResult{Name: t.Name, Code: err.Code, Message: err.Message}
		}
		if c.ValidateOnly {
			result.ID = kafka.TopicID{}
		}
		reply.Topics = append(reply.Topics, result)
	}
	d.purgeToMakeRoom()
	if c.ValidateOnly {
		d.records = nil
	}
	return reply, nil
}

// naming knows the names that a new topic collides with.
type naming struct {
	asked  map[string]int    // how often the command asks for a name
	taken  map[string]bool   // names that this command makes
	folded map[string]string // the same by their meta.Folded form
	// ignoresCase: two names that differ only in case would share a directory. lower
	// finds topics by their names in lower case.
	ignoresCase bool
	lower       map[string]string
	own         bool // see CreateTopics
	// needsFloor is true if a topic below the floor is refused. Mirrors and restored topics get only a warning.
	needsFloor bool
	// ids has, by name, the ids of attached topics. All other topics get a new id, which differs from `restored`, the
	// old id of the topic that is being restored.
	ids      map[string]kafka.TopicID
	restored kafka.TopicID

	lastSettings checkedSettings
}

// checkedSettings holds the last settings of a new topic that were valid. Resolving settings is most of the work for a
// topic, the topics of one command mostly have the same, and the controller answers no heartbeat while it decides.
type checkedSettings struct {
	isSet     bool
	overrides map[string]string
	settings  config.Topic
}

// check is checkTopicSettings for a new topic.
func (c *checkedSettings) check(d *decision, overrides map[string]string) (config.Topic, *Error) {
	if c.isSet && maps.Equal(c.overrides, overrides) {
		return c.settings, nil
	}
	settings, err := d.checkTopicSettings(nil, overrides)
	*c = checkedSettings{isSet: err == nil, overrides: maps.Clone(overrides), settings: settings}
	return settings, err
}

func newNaming(d *decision) *naming {
	return &naming{taken: map[string]bool{}, folded: map[string]string{}, asked: map[string]int{}, ignoresCase: d.in.IgnoresCase}
}

// check refuses a name that is not free.
func (n *naming) check(image *meta.Image, name string) *Error {
	if err := checkNewTopicName(name); err != nil {
		return err
	}
	if n.asked[name] > 1 {
		return refuse(kafka.ErrInvalidRequest, "topic %s is requested twice", name)
	}
	if image.TopicByName(name) != nil {
		return refuse(kafka.ErrTopicAlreadyExists, "topic %s already exists", name)
	}
	if err := n.checkDirectory(image, name); err != nil {
		return err
	}
	other := n.folded[meta.Folded(name)]
	if t := image.TopicLike(name); t != nil {
		other = t.Name
	}
	if other != "" {
		return refuse(kafka.ErrInvalidTopicException, "%s and the topic %s differ only in '.' and '_', which metrics cannot tell apart", name, other)
	}
	return nil
}

func (n *naming) take(name string) {
	n.taken[name] = true
	n.folded[meta.Folded(name)] = name
	if n.lower != nil {
		n.lower[strings.ToLower(name)] = name
	}
}

// createTopic decides on one topic and fills the result.
func (d *decision) createTopic(t *NewTopic, n *naming, result *TopicResult) *Error {
	if err := n.check(d.image, t.Name); err != nil {
		return err
	}
	if err := checkReserved(t.Name, n.own); err != nil {
		return err
	}
	overrides, err := overridesOf(t.Configs)
	if err != nil {
		return err
	}
	d.pinDurability(t.Name, overrides)
	tiering := tieringChange{name: t.Name, after: overrides, isCopy: !n.needsFloor}
	tiering.pin(d)
	settings, err := n.lastSettings.check(d, overrides)
	if err != nil {
		return err
	}
	if err := cmp.Or(tiering.check(d, settings), d.checkInternal(t.Name, settings)); err != nil {
		return err
	}
	plan, err := d.plan(t)
	if err != nil {
		return err
	}
	if t.Name == kafka.TransactionsTopic {
		d.raiseMinISR(overrides, &settings, plan.factor)
	}
	if err := settings.CheckReplication(plan.factor); err != nil {
		return refuse(kafka.ErrInvalidConfig, "%v", err)
	}
	if err := d.checkNewTopicFloor(t.Name, overrides, plan.factor); err != nil && n.needsFloor {
		return err
	}
	if err := d.checkOpenFiles(t.Name, plan.partitions, plan.factor); err != nil {
		return err
	}
	id, err := d.newTopicID()
	if err == nil && id == n.restored {
		id, err = d.newTopicID()
	}
	if err != nil {
		return err
	}
	id = cmp.Or(n.ids[t.Name], id)
	n.take(t.Name)
	d.noteReused(t.Name, id)
	d.emit(&meta.TopicRecord{ID: id, Name: t.Name, Directory: directoryOf(d.image, t.Name, id), OldProducers: d.image.ProducerIDs().Next})
	place := placer{id, plan.factor, settings.EffectiveMinISR(plan.factor), config.LeaderRacks(overrides)}
	for index := range plan.partitions {
		d.emit(place.partition(d, index, plan.chosen(index)))
	}
	d.emitSettings(meta.TopicResource(t.Name), overrides)
	d.added += plan.partitions
	result.ID, result.Partitions, result.ReplicationFactor, result.Configs = id, plan.partitions, plan.factor, overrides
	result.Warning = d.replicationWarning(settings, plan.factor)
	result.Warning = withCapWarning(result.Warning, "max.message.bytes", overrides["max.message.bytes"])
	return nil
}

func (d *decision) emitSettings(r meta.Resource, settings map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		value := settings[key]
		d.emit(&meta.Config{Resource: r, Key: key, Value: &value})
	}
}

// overridesOf turns the settings of a new topic into a map; the last of several
// values for one name counts, as in Kafka.
func overridesOf(list []Setting) (map[string]string, *Error) {
	if len(list) > SettingsMax {
		return nil, refuse(kafka.ErrInvalidConfig, "%d settings, at most %d", len(list), SettingsMax)
	}
	out := map[string]string{}
	for _, s := range list {
		switch {
		case s.Value == nil:
			return nil, refuse(kafka.ErrInvalidConfig, "%s: a setting of a new topic needs a value", clip(s.Key))
		case len(*s.Value) > ValueBytesMax:
			return nil, refuse(kafka.ErrInvalidConfig, "%s: the value has %d bytes, at most %d", clip(s.Key), len(*s.Value), ValueBytesMax)
		}
		out[s.Key] = *s.Value
	}
	return out, nil
}

// plan is how many partitions with how many replicas, and where when somebody
// else has decided that.
type plan struct {
	partitions, factor int
	manual             []Assignment
}

// chosen are the brokers that the client has named for a partition, or nil.
func (p plan) chosen(index int) []kafka.BrokerID {
	if p.manual == nil {
		return nil
	}
	return p.manual[index].Brokers
}

func (d *decision) plan(t *NewTopic) (plan, *Error) {
	if len(t.Assignments) > 0 {
		return d.manualPlan(t)
	}
	p := plan{partitions: t.Partitions, factor: t.ReplicationFactor}
	usable := d.placement().usable()
	if p.partitions == Default {
		p.partitions = d.settings().Partitions
	}
	if t.Name == kafka.OffsetsTopic && p.factor == Default {
		p.factor = d.settings().DefaultInternalFactor(usable)
	}
	if t.Name == kafka.TransactionsTopic {
		p.factor = max(d.settings().TransactionsFactor(usable), min(offsetsReplicaCount(d.image), usable))
	}
	if t.Name == kafka.SchemasTopic {
		p.factor = min(d.schemasFactor(usable), max(usable, d.settings().EffectiveReplicationFactor(usable)))
	}
	if p.factor == Default {
		p.factor = d.settings().EffectiveReplicationFactor(usable)
	}
	switch {
	case p.partitions < 1:
		return p, refuse(kafka.ErrInvalidPartitions, "%d partitions; at least 1, or -1 for the default", p.partitions)
	case p.factor < 1:
		return p, refuse(kafka.ErrInvalidReplicationFactor, "replication factor %d; at least 1, or -1 for the default", p.factor)
	case p.factor > usable || p.factor > ReplicasMax:
		return p, refuse(kafka.ErrInvalidReplicationFactor, "replication factor %d is larger than the number of brokers, %d", p.factor, usable)
	case p.partitions > config.PartitionsMax:
		return p, refuse(kafka.ErrInvalidPartitions, "%d partitions, at most %d", p.partitions, config.PartitionsMax)
	}
	return p, d.checkCount(p.partitions)
}

func (d *decision) manualPlan(t *NewTopic) (plan, *Error) {
	p := plan{partitions: len(t.Assignments), manual: slices.Clone(t.Assignments)}
	if t.Partitions != Default || t.ReplicationFactor != Default {
		return p, refuse(kafka.ErrInvalidRequest, "with assignments, the numbers of partitions and replicas must be -1")
	}
	if err := d.checkCount(p.partitions); err != nil {
		return p, err
	}
	slices.SortStableFunc(p.manual, func(a, b Assignment) int { return cmp.Compare(a.Partition, b.Partition) })
	p.factor = len(p.manual[0].Brokers)
	for i, a := range p.manual {
		if int(a.Partition) != i {
			return p, refuse(kafka.ErrInvalidReplicaAssignment, "assignments must be for the partitions 0 to %d, each once", p.partitions-1)
		}
		if err := d.checkAssignment(a.Brokers); err != nil {
			return p, err
		}
		if len(a.Brokers) != p.factor {
			return p, refuse(kafka.ErrInvalidReplicaAssignment, "partition %d has %s and partition 0 has %d",
				i, units.Plural(len(a.Brokers), "replica"), p.factor)
		}
	}
	return p, nil
}
