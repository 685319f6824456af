package meta

import (
	"fmt"

	"holdfast/internal/protocol/bin"
)

// Kind numbers the records of the metadata log. The numbers are stored on disk, and are never reused.
type Kind uint16

// The kinds of records.
const (
	KindCluster          Kind = 1
	KindFeatureLevel     Kind = 2
	KindBroker           Kind = 3
	KindTopic            Kind = 4
	KindPartition        Kind = 5
	KindPartitionChange  Kind = 6
	KindRemoveTopic      Kind = 7
	KindConfig           Kind = 8
	KindProducerIDs      Kind = 9
	KindRemoveBroker     Kind = 10
	KindLeaderEpochs     Kind = 11
	KindAccessRule       Kind = 12
	KindRemoveAccessRule Kind = 13
	KindCredential       Kind = 14
	KindRemoveCredential Kind = 15
	KindQuota            Kind = 16
	KindStatedDefaults   Kind = 17
	KindStoredDefaults   Kind = 18
	KindIncident         Kind = 19
	KindAcceptance       Kind = 20
	KindDeparture        Kind = 21
	KindBalancing        Kind = 22
	KindTopicFate        Kind = 23
	KindDemotion         Kind = 24
	KindLink             Kind = 25
	KindRemoveLink       Kind = 26
	KindMirror           Kind = 27
	KindArchive          Kind = 28
	KindManifest         Kind = 29
	KindPoint            Kind = 30
	KindRemovePoint      Kind = 31
	KindRetired          Kind = 32
	KindRestore          Kind = 33
	KindBrokenLinks      Kind = 34
	KindWalk             Kind = 35
	KindFlaw             Kind = 36
	KindRemoveFlaw       Kind = 37
	KindLossRanges       Kind = 38
	KindOmission         Kind = 39
	KindAddedPartitions  Kind = 40
	KindTier             Kind = 41
	KindBalanceSpending  Kind = 45
	KindRemovedSettings  Kind = 46
	KindEmptyIncident    Kind = 47
	KindCutOff           Kind = 48
)

// kinds has a row for each kind of record: its name, its decoder, the function that applies it to an image, and the
// feature level that each of its versions needs, from version 1 on. A released level never changes: a higher one would
// refuse stored records, and a lower one would let a cluster write what the release before cannot read.
var kinds = map[Kind]kindSpec{
	KindCluster:          newKind("cluster", decodeCluster, (*applier).applyCluster, anyLevel),
	KindFeatureLevel:     newKind("feature-level", decodeFeatureLevel, (*applier).applyFeatureLevel, anyLevel),
	KindBroker:           newKind("broker", decodeBroker, (*applier).applyBroker, brokerLevels...),
	KindTopic:            newKind("topic", decodeTopic, (*applier).applyTopic, anyLevel, LevelRemade, LevelUndelete),
	KindPartition:        newKind("partition", decodePartition, (*applier).applyPartition, partitionLevels...),
	KindPartitionChange:  newKind("partition-change", decodePartitionChange, (*applier).applyPartitionChange, partitionLevels...),
	KindRemoveTopic:      newKind("remove-topic", decodeRemoveTopic, (*applier).applyRemoveTopic, anyLevel),
	KindConfig:           newKind("config", decodeConfig, (*applier).applyConfig, anyLevel),
	KindProducerIDs:      newKind("producer-ids", decodeProducerIDs, (*applier).applyProducerIDs, anyLevel),
	KindRemoveBroker:     newKind("remove-broker", decodeRemoveBroker, (*applier).applyRemoveBroker, LevelReplication),
	KindLeaderEpochs:     newKind("leader-epochs", decodeLeaderEpochs, (*applier).applyLeaderEpochs, LevelRemade),
	KindAccessRule:       newKind("access-rule", decodeACL, (*applier).applyACL, LevelSecurity),
	KindRemoveAccessRule: newKind("remove-access-rule", decodeRemoveACL, (*applier).applyRemoveACL, LevelSecurity),
	KindCredential:       newKind("credential", decodeCredential, (*applier).applyCredential, LevelSecurity),
	KindRemoveCredential: newKind("remove-credential", decodeRemoveCredential, (*applier).applyRemoveCredential, LevelSecurity),
	KindQuota:            newKind("quota", decodeQuota, (*applier).applyQuota, LevelQuotas),
	KindStatedDefaults:   newKind("stated-defaults", decodeStatedDefaults, (*applier).applyStated, LevelDeletion),
	KindStoredDefaults:   newKind("stored-defaults", decodeStoredDefaults, (*applier).applyStored, LevelDeletion),
	KindIncident:         newKind("incident", decodeIncident, (*applier).applyIncident, LevelDeletion, LevelEmptyTopics),
	KindAcceptance:       newKind("acceptance", decodeAcceptance, (*applier).applyAcceptance, LevelDeletion),
	KindDeparture:        newKind("departure", decodeDeparture, (*applier).applyDeparture, LevelMoves, LevelFailover),
	KindBalancing:        newKind("balancing", decodeBalancing, (*applier).applyBalancing, LevelMoves),
	KindTopicFate:        newKind("topic-fate", decodeTopicLifecycle, (*applier).applyTopicLifecycle, lifecycleLevels...),
	KindDemotion:         newKind("demotion", decodeDemotion, (*applier).applyDemotion, LevelDemotion),
	KindLink:             newKind("link", decodeLink, (*applier).applyLink, LevelMirrors, LevelFailover),
	KindRemoveLink:       newKind("remove-link", decodeRemoveLink, (*applier).applyRemoveLink, LevelMirrors),
	KindMirror:           newKind("mirror", decodeMirror, (*applier).applyMirror, LevelMirrors, LevelCutover),
	KindArchive:          newKind("archive", decodeArchive, ofBackup, LevelArchive, LevelTiering),
	KindManifest:         newKind("manifest", decodeManifest, ofBackup, LevelArchive, LevelSound, LevelTiering, LevelRelease080),
	KindPoint:            newKind("point", decodePoint, ofBackup, LevelArchive, LevelSound),
	KindRemovePoint:      newKind("remove-point", decodeRemovePoint, ofBackup, LevelArchive),
	KindRetired:          newKind("retired", decodeRetired, ofBackup, LevelArchive, LevelRelease080),
	KindRestore:          newKind("restore", decodeRestore, (*applier).applyRestore, LevelArchive, LevelSound, LevelTiering),
	KindBrokenLinks:      newKind("broken-links", decodeBrokenLinks, (*applier).applyBrokenLinks, LevelReach),
	KindWalk:             newKind("walk", decodeWalk, ofBackup, LevelSound),
	KindFlaw:             newKind("flaw", decodeDamagedObject, ofBackup, LevelSound, LevelTiering),
	KindRemoveFlaw:       newKind("remove-flaw", decodeRemoveDamage, ofBackup, LevelSound),
	KindLossRanges:       newKind("loss-ranges", decodeLossRanges, (*applier).applyLossRanges, LevelCutover),
	KindOmission:         newKind("omission", decodeOmission, (*applier).applyOmission, LevelCutover),
	KindAddedPartitions:  newKind("added-partitions", decodeAddedPartitions, (*applier).applyAddedPartitions, LevelGuards),
	KindTier:             newKind("tier", decodeTier, (*applier).applyTier, LevelTiering),
	KindBalanceSpending:  newKind("balance-spending", decodeBalanceSpending, (*applier).applyBalanceSpending, LevelLoad),
	KindRemovedSettings:  newKind("removed-settings", decodeRemovedSettings, (*applier).applyRemovedSettings, LevelRemovedSettings),
	KindEmptyIncident:    newKind("empty-incident", decodeEmptyIncident, (*applier).applyEmptyIncident, LevelEmptyTopics),
	KindCutOff:           newKind("cut-off", decodeCutOff, (*applier).applyCutOff, LevelRelease080),
}

// anyLevel is the level of a record that every cluster may write.
const anyLevel FeatureLevel = 0

var (
	// The controller writes version 3 of a broker only from LevelRoles on, although this row allows it earlier.
	brokerLevels    = []FeatureLevel{anyLevel, LevelReplication, LevelReplication, LevelDeletion}
	lifecycleLevels = []FeatureLevel{LevelUndelete, LevelEmptyTopics, LevelRelease090}
	partitionLevels = []FeatureLevel{anyLevel, LevelReplication, LevelRemade, LevelMoves, LevelKeepsKnown, LevelPauses, LevelRelease090}
)

// levelOf returns the lowest feature level that allows the record.
func levelOf(r Record) FeatureLevel {
	return max(kinds[r.Kind()].levels[r.version()-1], levelOfValues(r))
}

// levelOfValues returns the feature level that a record needs for a value that was added to one of its fields without a
// new version. An older broker cannot decode such a value.
func levelOfValues(r Record) FeatureLevel {
	switch r := r.(type) {
	case *PartitionRecord:
		if r.Move == ReassignContinuous {
			return LevelLoad
		}
	case *PartitionChange:
		return levelOfValues(&r.PartitionRecord)
	case *Demotion:
		if r.Rank == DemotedAsCutOff {
			return LevelReach
		}
	case *Incident:
		return levelOfCause(r.Cause)
	}
	return anyLevel
}

func levelOfCause(c Cause) FeatureLevel {
	switch {
	case c == TailSetAside:
		return LevelKeepsKnown
	case c == SchemaErased:
		return LevelSchemas
	case c == EvictedRecordsLost:
		return LevelTiering
	case c >= MirrorSkipped:
		return LevelCutover
	}
	return anyLevel
}

// kindSpec is a row of kinds.
type kindSpec struct {
	name   string
	decode func(version uint8, r *bin.Reader) Record
	apply  func(*applier, Record) error
	levels []FeatureLevel // The length of levels is the newest version.
}

// newKind returns the row for the records of type R.
func newKind[R Record](name string, decode func(uint8, *bin.Reader) R, apply func(*applier, R) error, levels ...FeatureLevel) kindSpec {
	return kindSpec{
		name:   name,
		levels: levels,
		decode: func(version uint8, r *bin.Reader) Record { return decode(version, r) },
		apply: func(a *applier, r Record) error {
			typed, ok := r.(R)
			if !ok { // A type that embeds a record, such as Partition, has its methods too.
				return fmt.Errorf("record of type %T: %w", r, errUnknown)
			}
			return apply(a, typed)
		},
	}
}

// ofBackup adapts applyBackup, which takes several types of records, to newKind.
func ofBackup[R Record](a *applier, r R) error { return a.applyBackup(r) }

// String returns the kind's name, as dumps and errors print it.
func (k Kind) String() string {
	if spec, ok := kinds[k]; ok {
		return spec.name
	}
	return "unknown"
}
