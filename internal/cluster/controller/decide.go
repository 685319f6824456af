package controller

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/migration"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
)

// Limits of one command and of the cluster. They keep an entry of the metadata
// log, and a registration that touches every partition of a broker, small.
const (
	NewPartitionsMax     = 10_000    // of one command
	ClusterPartitionsMax = 1_000_000 // of all topics
	BrokerReplicasMax    = 200_000   // of one broker: it is fenced in one entry
	ReplicasMax          = 100       // of one partition
	ValueBytesMax        = 32 << 10  // of one setting
	SettingsMax          = 1_000     // of one resource
	RegistrationTextMax  = 1_000     // bytes of a rack, a host or a listener's name
)

// Inputs is what a decision depends on besides the image and the command.
type Inputs struct {
	Now kafka.Timestamp
	// NewID draws a random identity.
	NewID func() kafka.UUID
	// Config holds the settings of the node that decides. What was set over the
	// wire is in the image and counts over it.
	Config *config.Broker
	// IgnoresCase: the data directory of the node that decides lies on a file system
	// that does not tell Orders from orders.
	IgnoresCase bool
	// OpenFiles is how many files a broker's process may have open; 0: without limit.
	OpenFiles int
	// Recalls reports whether the node that decides recalls how far the journal of a directory was; nil: of none.
	Recalls func(kafka.DirectoryID) bool
}

// Decide returns the records that carry the command out, and the reply for when
// they are applied. No records and no error: nothing changes, and the reply is
// true once the image is. An error, an *Error, refuses the command as a whole.
func Decide(image *meta.Image, in Inputs, command Command) ([]meta.Record, Reply, error) {
	d := &decision{image: image, in: in}
	if migration.IsNeeded(image) {
		return decideMigration(d, command)
	}
	reply, err := command.decide(d)
	if err != nil {
		return nil, Reply{}, err
	}
	if err := d.checkReplicaLimits(); err != nil {
		return nil, Reply{}, err
	}
	if err := d.keepPoliciesOfDeleted(); err != nil {
		return nil, Reply{}, err
	}
	d.omitChanged()
	if err := d.noteIncidents(principalOf(command)); err != nil {
		return nil, Reply{}, err
	}
	reply.Offset = image.Offset()
	invariant.Expensive(func() error { return readable(image, d.records) })
	return d.records, reply, nil
}

// readable tells whether the records can be read from their bytes and follow the
// image: one that is committed and cannot be would end the cluster.
func readable(image *meta.Image, records []meta.Record) error {
	if len(records) == 0 {
		return nil
	}
	decoded, err := meta.DecodeRecords(meta.AppendRecords(nil, records))
	if err != nil {
		return err
	}
	_, _, err = image.Apply(image.Offset()+1, decoded)
	return err
}

// Found returns the records of a new cluster, whose founders all know the feature level.
func Found(id kafka.ClusterID, level meta.FeatureLevel) []meta.Record {
	return []meta.Record{&meta.Cluster{ID: id, FeatureLevel: level}}
}

// decision is one command on its way to records.
type decision struct {
	image    *meta.Image
	in       Inputs
	records  []meta.Record
	resolved *config.Broker // see settings
	load     *load          // see placement
	added    int            // partitions that records add
	// replicas are those of all topics, and of new ones, for checkOpenFiles; 0: not counted.
	replicas int
	brokers  map[kafka.BrokerID]*meta.Broker // that records change
	noted    *meta.BrokenPeerLinks           // likewise; nil: they stay
	// What topics have that set nothing themselves, see topicSettings.
	defaults    *config.Topic
	defaultsErr error
	purgedFor   string // why records remove deleted topics, for the ledger
	unfinished  string // tells the operator what is left to FollowUp
	// brokerDefaults caches the result of defaultsOfBrokers.
	brokerDefaults []*config.Broker
}

func (d *decision) emit(records ...meta.Record) { d.records = append(d.records, records...) }

// settings are those of the deciding node with what was set over the wire.
func (d *decision) settings() *config.Broker {
	if d.resolved == nil {
		d.resolved = d.settingsWith(d.image.Config(meta.ClusterResource()))
	}
	return d.resolved
}

// settingsWith is settings with other defaults of the cluster.
func (d *decision) settingsWith(cluster map[string]string) *config.Broker {
	return d.settingsOf(cluster, d.image.Config(meta.BrokerResource(d.in.Config.NodeID)))
}

// settingsOf returns the deciding node's configuration with the dynamic settings `cluster` and `own` in place of the
// stored ones.
func (d *decision) settingsOf(cluster, own map[string]string) *config.Broker {
	defaults := policy.Read(d.image)
	defaults.Cluster = config.PolicyIn(cluster)
	return defaults.ApplyTo(d.in.Config.InForce(cluster, own))
}

// newTopicID draws an id that is free and does not look like an option of a
// command line.
func (d *decision) newTopicID() (kafka.TopicID, *Error) {
	for range 100 {
		id := kafka.TopicID(d.in.NewID())
		if id.IsZero() || id == kafka.MetadataTopicID() || id.String()[0] == '-' || d.image.TopicByID(id) != nil {
			continue
		}
		return id, nil
	}
	return kafka.TopicID{}, refuse(kafka.ErrUnknownServerError, "no free topic id found")
}
