package archivesvc

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/copying/archive"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const (
	firstOwners  = meta.VersionsPerGeneration
	secondOwners = 2 * meta.VersionsPerGeneration
)

var tieredID = kafka.TopicIDPartition{TopicID: kafka.TopicID{7}}

// secondOwner returns the metadata of a cluster with the partition tieredID that owns generation 2 of an archive.
func secondOwner(t *testing.T, hazard string, more ...meta.Record) *meta.Image {
	t.Helper()
	replicas := []kafka.BrokerID{1}
	image, _, err := meta.Empty().Apply(meta.Empty().Offset()+1, append([]meta.Record{
		&meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: meta.FeatureLevelMax},
		&meta.TopicRecord{ID: tieredID.TopicID, Name: "orders"},
		&meta.PartitionRecord{TopicID: tieredID.TopicID, Replicas: replicas, ISR: replicas, Directories: make([]kafka.DirectoryID, 1),
			Leader: 1, MinISR: 1, LowestMinISR: 1, TargetReplicas: 1},
		&meta.Archive{ID: "00000000000000a1", Generation: 2, Ownership: meta.Owner, NextPoint: 2, Hazard: hazard},
	}, more...))
	if err != nil {
		t.Fatal(err)
	}
	return image
}

func manifestAt(version int64, state meta.ManifestState) *meta.Manifest {
	return &meta.Manifest{ID: tieredID, Version: version, State: state, Size: 1, End: 10}
}

func TestSweep_KeepsWhatTheManifestOfEvictedRecordsLists(t *testing.T) {
	m, evicted := manifestAt(firstOwners+5, meta.Following), &meta.Tier{ID: tieredID, Evictable: 10}
	if got, err := servedManifests(secondOwner(t, "", m, evicted), tieredID); err != nil || len(got) != 1 ||
		got[0].Manifest != archive.ObjectOf(m) {
		t.Errorf("the sweep keeps %+v, %v", got, err)
	}
	if _, err := servedManifests(secondOwner(t, "", evicted), tieredID); err == nil {
		t.Error("the sweep goes on without knowing which objects have the evicted records")
	}
	if got, err := servedManifests(secondOwner(t, "", m), tieredID); err != nil || got != nil {
		t.Errorf("without evicted records, the sweep keeps %+v, %v", got, err)
	}
}

func TestOrphans_NeverIncludeObjectsOfAnEarlierOwner(t *testing.T) {
	carried := manifestAt(firstOwners+5, meta.Following)
	names := []string{archive.Name(firstOwners+5, 1, archive.KindChunk), archive.Name(firstOwners+6, 1, archive.KindChunk),
		archive.Name(secondOwners+1, 1, archive.KindChunk)}
	got := archive.UploadKnowledge{ID: tieredID, Accepted: carried}.Orphans(names, secondOwner(t, "", carried))
	if !slices.Equal(got.Names, names[2:]) {
		t.Errorf("the orphans are %q", got.Names)
	}
}

func TestOrphans_StayIfARebuiltListMayHaveThem(t *testing.T) {
	queued := archive.Orphans{ID: tieredID,
		Names: []string{archive.Name(secondOwners+3, 1, archive.KindChunk), archive.Name(secondOwners+6, 1, archive.KindChunk)}}
	for name, c := range map[string]struct {
		state     meta.ManifestState
		rewritten int64
		evictable kafka.Offset
		want      []string
	}{
		"no list was rebuilt":     {meta.Following, 0, 10, queued.Names},
		"a list is being rebuilt": {meta.Damaged, 0, 10, queued.Names[1:]},
		"a list was rebuilt":      {meta.Following, secondOwners + 5, 10, queued.Names[1:]},
		"nothing is evicted":      {meta.Damaged, secondOwners + 5, 0, queued.Names},
	} {
		image := secondOwner(t, "", manifestAt(secondOwners+5, c.state),
			&meta.Tier{ID: tieredID, Evictable: c.evictable, Rewritten: c.rewritten})
		if got := queued.WithoutRebuilt(image).Names; !slices.Equal(got, c.want) {
			t.Errorf("%s: %q are deleted, want %q", name, got, c.want)
		}
	}
}

// refusingQuorum is led by broker 1. It notes the hazards that it is told, and changes no metadata.
type refusingQuorum struct {
	image   *meta.Image
	hazards []string
}

func (q *refusingQuorum) Image() *meta.Image         { return q.image }
func (*refusingQuorum) Describe() quorum.Description { return quorum.Description{Leader: 1} }

func (q *refusingQuorum) Submit(_ context.Context, command controller.Command) (controller.Reply, error) {
	q.hazards = append(q.hazards, command.(controller.NoteHazard).Hazard)
	return controller.Reply{}, errors.New("no quorum")
}

func TestNoteHazard_RecordsOnlyWhatTheControllerHasRead(t *testing.T) {
	found := &objects.Rules{Hazard: "rule"}
	for name, c := range map[string]struct {
		self     kafka.BrokerID
		recorded string
		read     *objects.Rules
		want     []string
	}{
		"a new rule":           {1, "", found, []string{"rule"}},
		"a recorded rule":      {1, "rule", found, nil},
		"a removed rule":       {1, "rule", &objects.Rules{}, []string{""}},
		"the rules are unread": {1, "rule", nil, nil},
		"another broker":       {2, "", found, nil},
	} {
		q := &refusingQuorum{image: secondOwner(t, c.recorded)}
		s := &Service{o: Options{Self: c.self, Quorum: q, Env: env.NewTest(1).Env, Log: slog.New(slog.DiscardHandler)}}
		if c.read != nil {
			s.lifecycle.record(s.o.Quorum.Image().Archive(), time.Time{}, *c.read, nil)
		}
		if s.noteHazard(t.Context()); !slices.Equal(q.hazards, c.want) {
			t.Errorf("%s: the controller is told %q, want %q", name, q.hazards, c.want)
		}
	}
}
