package meta

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Record is one fact of the metadata log. Records are pointers to the types
// below. An image keeps the records that were applied to it: nobody changes a
// record after it was made.
type Record interface {
	Kind() Kind
	// version is the lowest one that can hold the record, so that what an older
	// program could have written still has its bytes.
	version() uint8
	// body appends that version of the record without its frame.
	body(dst []byte) []byte
}

// FeatureLevel gates the writing of new kinds and versions of records. A program
// that does not know a level refuses to go on.
type FeatureLevel uint16

// FeatureName is what clients call the feature that has these levels.
const FeatureName = "holdfast.version"

// The levels that this program knows. It reads the metadata of all of them.
const (
	FeatureLevelMin FeatureLevel = 1
	FeatureLevelMax FeatureLevel = LevelRelease090
)

// MinServingLevel is the level of the previous release. Below it, a broker does not register or serve, and the controller
// only migrates. So only the code that replays, compares, recovers or migrates old metadata may ask for a level up to this one.
const MinServingLevel = LevelRelease080

// LevelReplication allows what more than one broker needs: controlled shutdown,
// reassignments, forced recoveries and the removal of brokers.
const LevelReplication FeatureLevel = 2

// LevelRoles allows members that are only brokers, or only controllers.
const LevelRoles FeatureLevel = 3

// LevelRemade allows what is made again to know what came before it: a topic of a name
// that was deleted, a cluster that was founded anew from a surviving broker.
const LevelRemade FeatureLevel = 4

// LevelSecurity allows access rules, users and security.mode.
const LevelSecurity FeatureLevel = 5

// LevelReplacement allows closed segments to be replaced: programs that do not know the manifest
// of a log cannot open it afterwards.
const LevelReplacement FeatureLevel = 6

// LevelQuotas allows quotas.
const LevelQuotas FeatureLevel = 7

// LevelCompaction allows topics to be compacted: every replica knows what to do when it has missed
// a tombstone.
const LevelCompaction FeatureLevel = 8

// LevelDeletion allows the metadata to say what may be deleted, and what was: one policy for all
// brokers, and a ledger of losses.
const LevelDeletion FeatureLevel = 9

// LevelTransactions allows transactions, groups of the consumer protocol and the settings of single
// groups. An older program would serve aborted records, and take their offsets for committed.
const LevelTransactions FeatureLevel = 10

// LevelMoves allows the controller to move replicas by itself: drains, balances, and the replacement of dead brokers.
const LevelMoves FeatureLevel = 11

// LevelUndelete allows deleted topics to be kept, and to come back. An older program would serve them.
const LevelUndelete FeatureLevel = 12

// LevelDemotion allows a slow broker to be demoted. An older leader would take it back into the ISR at once.
const LevelDemotion FeatureLevel = 13

// LevelKeepsKnown allows what is known after a restore or a recovery to be kept: the loss ledger names tails that were set aside.
const LevelKeepsKnown FeatureLevel = 14

// LevelUnread allows retention to wait for groups, and coordinators to store what groups have missed. An older leader would delete
// their records.
const LevelUnread FeatureLevel = 15

// LevelMirrors allows links and mirror topics. An older leader would let producers write to them.
const LevelMirrors FeatureLevel = 16

// LevelArchive allows backups and restores. An older leader would upload nothing.
const LevelArchive FeatureLevel = 17

// LevelShareGroups allows share groups and their settings. An older coordinator would skip their records, and lose their state.
const LevelShareGroups FeatureLevel = 18

// LevelReach allows what brokers know of their links to move leaders and to demote.
const LevelReach FeatureLevel = 19

// LevelSound allows backups to be read back, and their damage to be recorded. An older controller would let the last sound point expire.
const LevelSound FeatureLevel = 20

// LevelCutover allows what a mirror has lost to be stored, and promoted topics to go back. An older leader would trim unchecked records.
const LevelCutover FeatureLevel = 21

// LevelPauses allows share groups to pause between attempts, and to count them. An older leader could not read their state.
const LevelPauses FeatureLevel = 22

// LevelScale allows a million partitions. An older voter could not take a snapshot in pieces, and an older controller would not
// finish a change of the default min ISR that was begun in steps.
const LevelScale FeatureLevel = 23

// LevelSchemas allows the topic __schemas, and SchemaErased in the loss ledger. An older broker would let clients write there.
const LevelSchemas FeatureLevel = 24

// LevelGuards allows AddedPartitions, the floor for topics, and ACLs for subjects. An older broker would enforce
// none of them.
const LevelGuards FeatureLevel = 25

// LevelTiering allows tiered partitions. An older leader would tell clients that evicted records were deleted.
const LevelTiering FeatureLevel = 26

// LevelLoad allows continuous balancing and leader.racks. An older broker cannot decode ReassignContinuous, and an
// older controller would ignore the settings.
const LevelLoad FeatureLevel = 27

// LevelGroupACLs makes ACLs for the groups in a token count. An older broker would ignore a DENY for a group.
const LevelGroupACLs FeatureLevel = 28

// LevelChecksums allows logs to store the checksums of each producer's last batches. An older broker cannot read that producer
// state, and would forget the producers whose records are deleted.
const LevelChecksums FeatureLevel = 29

// LevelBrokerTLS makes brokers refuse to encrypt a connection between them with anything but TLS. An older broker has only
// the legacy channel.
const LevelBrokerTLS FeatureLevel = 30

// LevelRemovedSettings allows a topic's removed retention settings to stay in force for a while. An older broker cannot
// read that record.
const LevelRemovedSettings FeatureLevel = 31

// LevelSchemaChecks allows a topic to refuse records without a registered schema id. An older leader would accept them.
const LevelSchemaChecks FeatureLevel = 32

// LevelFailover allows a link to remember its source's deletion.paused and its pattern before a failover, and a departure to
// say that the broker retains removed replicas. An older broker cannot read these records.
const LevelFailover FeatureLevel = 33

// LevelEmptyTopics allows a deleted topic, and its entries in the loss ledger, to be marked as empty. An older broker cannot
// read these records, and would drop other entries from the ledger.
const LevelEmptyTopics FeatureLevel = 34

// LevelRelease080 is the level of release 0.8.0. A cluster that has finalised it cannot go back to 0.7.0. It allows
// a manifest to say how far its records are compacted, and a compaction to request a new upload.
const LevelRelease080 FeatureLevel = 35

// LevelRelease090 is the level of release 0.9.0. A cluster that has finalised it cannot go back to 0.8.0. It allows a
// partition to name the replicas that are known to have every committed record.
// It also lets a deleted topic record that it is in use, and a committed offset that a truncation has marked it.
const LevelRelease090 FeatureLevel = 36

// Cluster is the first fact of a cluster.
type Cluster struct {
	ID           kafka.ClusterID
	FeatureLevel FeatureLevel
}

// FeatureLevelRecord raises the feature level.
type FeatureLevelRecord struct {
	Level FeatureLevel
}

// EpochOfEntry in Broker.Epoch stands for the offset of the entry that the record
// is applied from: whoever decides does not know it yet.
const EpochOfEntry kafka.BrokerEpoch = -1

// Broker is the registration of one incarnation of a broker.
type Broker struct {
	ID kafka.BrokerID
	// Epoch is the metadata offset of the registration; in an image it is never
	// EpochOfEntry.
	Epoch kafka.BrokerEpoch
	// Incarnation is drawn at random by each process. It tells a repeated
	// registration from that of a clone.
	Incarnation kafka.UUID
	// Starts is the number of this start of the broker's data directory.
	Starts      uint64
	Directories []kafka.DirectoryID
	Endpoints   []Endpoint
	Rack        string // empty: none
	// Fenced: not electable, not shown to clients, and in no ISR that has another
	// member.
	Fenced bool
	// ShuttingDown: leaves in order; elected for nothing and admitted to no ISR.
	// The next incarnation begins without it.
	ShuttingDown bool
	// Features is the newest level that its program knows; 0 stands for
	// FeatureLevelMin.
	Features FeatureLevel
	Role     kafka.Role
	// Former are directories that it had before, and that partitions still name; from LevelDeletion on.
	Former []FormerDirectory
}

// IsLive reports whether the broker may lead and be admitted to an ISR.
func (b *Broker) IsLive() bool { return b != nil && !b.Fenced && !b.ShuttingDown }

// IsExpected reports whether the broker took part in the founding of the cluster and has not
// registered yet.
func (b *Broker) IsExpected() bool {
	return b != nil && b.Fenced && b.Starts == 0 && len(b.Endpoints) == 0
}

// FeatureLevel is the newest level that the broker's program knows.
func (b *Broker) FeatureLevel() FeatureLevel { return max(FeatureLevelMin, b.Features) }

// Endpoint is an address of a broker under a listener's name.
type Endpoint struct {
	Listener string `json:"Listener"`
	Host     string `json:"Host"`
	Port     int32  `json:"Port"`
}

// Endpoint returns the broker's address for the listener of that name.
func (b *Broker) Endpoint(listener string) (Endpoint, bool) {
	for _, e := range b.Endpoints {
		if e.Listener == listener {
			return e, true
		}
	}
	return Endpoint{}, false
}

// HasDirectory reports whether the broker's registration names the directory.
func (b *Broker) HasDirectory(id kafka.DirectoryID) bool { return slices.Contains(b.Directories, id) }

// RemoveBroker ends the registration of a broker that no partition names.
type RemoveBroker struct {
	ID kafka.BrokerID
}

// TopicRecord begins a topic without partitions.
type TopicRecord struct {
	ID   kafka.TopicID
	Name string
	// OldProducers is what ProducerIDs.Next was when the topic was made: producers with ids
	// below may have written to a topic of this name that is gone. 0: not known; since
	// version 2.
	OldProducers kafka.ProducerID
	// Directory is what its directories are named after; empty: Name. Since version 3.
	Directory string
}

// RemoveTopic ends a topic, its partitions and its configuration.
type RemoveTopic struct {
	ID kafka.TopicID
}

// PartitionRecord is everything that the cluster knows about one partition. As a
// record it adds the next partition to its topic.
type PartitionRecord struct {
	TopicID  kafka.TopicID
	Index    kafka.PartitionIndex
	Replicas []kafka.BrokerID // the preferred leader first
	// Directories holds, for each of Replicas, the directory that it had when it
	// was last in the ISR, or that it was created in. A replica is back only with
	// that directory. Zero: not known yet.
	Directories []kafka.DirectoryID
	// ISR is the committed in-sync replica set, a subset of Replicas.
	ISR []kafka.BrokerID
	// ELR are replicas outside the ISR that have every committed record (KIP-966).
	ELR []kafka.BrokerID
	// Lost are replicas known to have lost records: wiped, rolled back or cut. The
	// mark stays until the replica is in the ISR again.
	Lost           []kafka.BrokerID
	Leader         kafka.BrokerID // NoBroker: offline
	LeaderEpoch    kafka.LeaderEpoch
	PartitionEpoch kafka.PartitionEpoch
	// MinISR is the min ISR in force, explicit or derived from TargetReplicas. It
	// stands here so that it moves in one step with the ISR.
	MinISR int
	// LowestMinISR is the smallest MinISR in force since the ISR last held every
	// replica: a recovery election counts on it if the complete replicas are unknown.
	LowestMinISR int
	// TargetReplicas is the replication factor that a derived MinISR comes from.
	TargetReplicas int
	// Adding and Removing are the replicas that a reassignment adds and takes away
	// when it is done. Until then they are all among Replicas; those that stay and
	// those that come stand in front. (KIP-455)
	Adding, Removing []kafka.BrokerID
	// Forced is the last forced recovery of the partition, nil when there was none.
	Forced *ForcedRecovery
	// Regrow is the replication factor that the partition had before its cluster was founded
	// anew from what had survived, until it has so many copies again; 0: it has. Meanwhile
	// writes go on with whoever is in sync.
	Regrow int
	// Move says that the reassignment is the planner's, and why.
	Move ReassignCause
	// Narrowed: a rack was down when the replicas were placed or replaced. The planner spreads them when it can.
	Narrowed bool
	// Complete lists the replicas that have been in the ISR or the ELR since the partition could last commit. It is nil while
	// the partition can commit, and if the list is unknown. Read it through CompleteReplicas. From LevelRelease090 on.
	Complete []kafka.BrokerID
}

// ForcedRecovery is the decision of an operator to go on without records that
// may have been acknowledged.
type ForcedRecovery struct {
	// LeaderEpoch is the one that the recovery began. A replica whose log holds
	// nothing of it or of later epochs may cut below its high watermark, down to
	// Cut and no further, and keeps what it cuts off.
	LeaderEpoch kafka.LeaderEpoch
	// Cut is the high watermark that the chosen replica knew, and the smallest of these
	// where recoveries were forced several times.
	Cut    kafka.Offset
	At     kafka.Timestamp
	Reason string
	// Whole says that the chosen replica had every acknowledged record. LostBefore is then the LostAt of the recovery before.
	Whole      bool
	LostBefore kafka.LeaderEpoch
	// ForkedBefore is set where an only copy has gone on by itself: it is the Image.ForkedAt of that time. From LevelPauses on.
	ForkedBefore kafka.LeaderEpoch
}

// LostAt is the first leader epoch after the last recovery that may have lost records; 0: there was none. f may be nil.
func (f *ForcedRecovery) LostAt() kafka.LeaderEpoch {
	switch {
	case f == nil:
		return 0
	case f.Whole:
		return f.LostBefore
	}
	return f.LeaderEpoch
}

// RecoveredAt is the first leader epoch after the last recovery of any kind; 0: there was none. f may be nil.
func (f *ForcedRecovery) RecoveredAt() kafka.LeaderEpoch {
	if f == nil {
		return 0
	}
	return f.LeaderEpoch
}

// IsReassigning reports whether replicas are being added or taken away.
func (p *PartitionRecord) IsReassigning() bool { return len(p.Adding)+len(p.Removing) > 0 }

// HasReplica reports whether the broker hosts the partition.
func (p *PartitionRecord) HasReplica(id kafka.BrokerID) bool { return slices.Contains(p.Replicas, id) }

// InSync reports whether the broker is in the committed ISR.
func (p *PartitionRecord) InSync(id kafka.BrokerID) bool { return slices.Contains(p.ISR, id) }

// PartitionFields says which fields a PartitionChange sets.
type PartitionFields uint16

// The fields of a PartitionChange. PartitionEpoch is always set.
const (
	SetReplicas PartitionFields = 1 << iota // and Directories
	SetDirectories
	SetISR
	SetELR
	SetLost
	SetLeader // and LeaderEpoch
	SetMinISR // and LowestMinISR
	SetTargetReplicas
	SetReassignment // Adding and Removing; since version 2
	SetForced       // since version 2
	SetRegrow       // since version 3
	SetMove         // and Narrowed; since version 4
	SetComplete     // since version 7

	setAllV1 = SetTargetReplicas<<1 - 1
	setAllV2 = SetForced<<1 - 1
	setAllV3 = SetRegrow<<1 - 1
	setAllV4 = SetMove<<1 - 1
	setAll   = SetComplete<<1 - 1
)

// PartitionChange gives some fields of a partition new values. PartitionEpoch is
// the partition's next one; LeaderEpoch never falls.
type PartitionChange struct {
	Fields PartitionFields
	PartitionRecord
}

// Config is one setting of a resource. A nil Value removes it.
type Config struct {
	Resource Resource
	Key      string
	Value    *string
}

// ProducerIDs says how far producer ids were handed out.
type ProducerIDs struct {
	Next   kafka.ProducerID // every id below was handed out
	Broker kafka.BrokerID   // who got the last block
	Epoch  kafka.BrokerEpoch
}

// LeaderEpochs says that every partition of a deleted topic had a leader epoch below Next.
// New partitions begin there, so that clients that know topics by name alone see another log.
type LeaderEpochs struct {
	Next kafka.LeaderEpoch
}

// Kind implements Record.
func (*LeaderEpochs) Kind() Kind { return KindLeaderEpochs }

// Kind implements Record.
func (*Cluster) Kind() Kind { return KindCluster }

// Kind implements Record.
func (*FeatureLevelRecord) Kind() Kind { return KindFeatureLevel }

// Kind implements Record.
func (*Broker) Kind() Kind { return KindBroker }

// Kind implements Record.
func (*TopicRecord) Kind() Kind { return KindTopic }

// Kind implements Record.
func (*RemoveTopic) Kind() Kind { return KindRemoveTopic }

// Kind implements Record.
func (*PartitionRecord) Kind() Kind { return KindPartition }

// Kind implements Record.
func (*PartitionChange) Kind() Kind { return KindPartitionChange }

// Kind implements Record.
func (*Config) Kind() Kind { return KindConfig }

// Kind implements Record.
func (*ProducerIDs) Kind() Kind { return KindProducerIDs }

// Kind implements Record.
func (*RemoveBroker) Kind() Kind { return KindRemoveBroker }
