package meta

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
)

// Ownership says whether this cluster may write to its backup archive. The numeric values are stored on disk.
type Ownership uint8

// Only in the state Owner does the cluster write to the archive and delete from it. `archive claim` turns each of
// the other states into Owner.
const (
	Owner      Ownership = 1
	Recovered  Ownership = 2 // Recovered means that the cluster was rebuilt by `cluster recover`.
	Conflicted Ownership = 3 // Conflicted means that the object store has restore points from a different history.
	Displaced  Ownership = 4 // Displaced means that another cluster has claimed the archive.
)

// String returns the name of the state as shown to users.
func (o Ownership) String() string {
	return [...]string{"", "owner", "recovered", "conflict", "displaced"}[min(o, Displaced)]
}

// Archive is the metadata record of the cluster's continuous backup. The object store's address is in the brokers'
// configuration files. Applying a record with a different id or generation clears all manifests, restore points,
// retired topics and verification progress. Only a different id also clears the damaged objects.
type Archive struct {
	ID string
	// Generation counts how often the archive has been claimed, starting at 1. Claim is a random number that
	// distinguishes this claim from another cluster's claim of the same generation.
	Generation int64
	Claim      uint64
	Since      kafka.Timestamp // Since is the time of the claim.
	Ownership  Ownership
	NextPoint  int64
	// Horizon is the number of the oldest retained restore point, or 0 if no point has expired yet. The first
	// expiry also expires all points of earlier generations.
	Horizon int64
	// Hazard describes a lifecycle rule of the bucket that deletes or freezes objects. It is empty if none is known.
	Hazard string
}

// IsOwned reports whether this cluster owns the archive and may write to it. a may be nil.
func (a *Archive) IsOwned() bool { return a != nil && a.Ownership == Owner }

// VersionsPerGeneration is the size of the range of manifest version numbers that each archive generation uses.
const VersionsPerGeneration = 1_000_000_000_000

// NextVersion returns the version number of the manifest that follows m. m is nil for a partition's first manifest.
// A manifest that a claim has carried over has a version of an earlier generation.
func (a *Archive) NextVersion(m *Manifest) int64 {
	first := a.Generation*VersionsPerGeneration + 1
	if m == nil {
		return first
	}
	return max(first, m.Version+1)
}

// ManifestState says whether a partition's archive manifest is usable. The numeric values are stored on disk.
type ManifestState uint8

// These are the states of a manifest. Following is the normal state, in which the archive follows the partition's
// log.
const (
	Following ManifestState = 1
	Excluded  ManifestState = 2 // Excluded means that the manifest is empty because the topic is not backed up.
	// Damaged means that the manifest or a listed object is missing or corrupt. The whole partition is uploaded
	// again.
	Damaged ManifestState = 3
	// PartlyDamaged means that the manifest may list damaged chunks or pages. Only those are uploaded again.
	PartlyDamaged ManifestState = 4
)

// Manifest is the metadata record that points to a partition's manifest object, which lists the partition's
// archived data. It replaces the partition's previous Manifest record.
type Manifest struct {
	ID      kafka.TopicIDPartition `json:"ID"`
	Version int64                  `json:"Version"`
	// Random is the suffix of the manifest object's name. A manifest without records has no object, and its Size is
	// 0.
	Random uint64 `json:"Random"`
	Size   int    `json:"Size"`
	Sum    uint32 `json:"Sum"`

	State ManifestState     `json:"State"`
	Start kafka.Offset      `json:"Start"`
	End   kafka.Offset      `json:"End"`
	Bytes int64             `json:"Bytes"` // Bytes is the total size of the listed chunks.
	Epoch kafka.LeaderEpoch `json:"Epoch"` // Epoch is the leader epoch of the leader that submitted the manifest.
	// Break is the last manifest version that started over because the log no longer had the archived records, or 0
	// if that never happened.
	Break int64 `json:"Break"`
	// Whole is the last manifest version for which the log was uploaded from its start, and WholeAt is the time of
	// that upload. Used is the offset that compaction had reached by then.
	Whole   int64           `json:"Whole"`
	WholeAt kafka.Timestamp `json:"WholeAt"`
	Used    kafka.Offset    `json:"Used"`
	// DamageCount counts the damaged objects found so far in the partition's manifests. A leader repeats the count
	// in its next manifest to prove that it knew about all of them.
	DamageCount int64 `json:"Flaws"`
	// OldestAge is the time from which retention counts the age of the first listed chunk. It is 0 unless every
	// entry of the manifest has an age and a largest timestamp, which tiered partitions need.
	OldestAge kafka.Timestamp `json:"OldestAge,omitzero"`
	// Chunks estimates the number of listed chunks, by counting each page as full. It is 0 if OldestAge is 0.
	Chunks int64 `json:"Chunks,omitzero"`
	// Kept is the offset below which a tiered partition has kept its chunks at the last Break, or at the last claim of
	// the archive. From Kept on, older chunks may have other records.
	Kept kafka.Offset `json:"Kept,omitzero"`
	// The manifest has no value that a record below the offset Cleaned supersedes, and no tombstone below the offset
	// Reaped. Both are fixed when a whole upload begins. These and the following fields are 0 below LevelRelease080.
	Cleaned kafka.Offset `json:"Cleaned,omitzero"`
	Reaped  kafka.Offset `json:"Reaped,omitzero"`
	// Lowered is the last manifest version whose Cleaned, Reaped or Start was lower than its predecessor's, or 0. The
	// controller sets it.
	Lowered int64 `json:"Lowered,omitzero"`
	// WantedCleaned and WantedReaped are the values of Cleaned and Reaped that a requested compaction has asked a
	// whole upload to reach. The controller sets them.
	WantedCleaned kafka.Offset `json:"WantedCleaned,omitzero"`
	WantedReaped  kafka.Offset `json:"WantedReaped,omitzero"`
}

// PointID identifies a restore point. Random distinguishes it from a point with the same number made by a clone of
// the cluster.
type PointID struct {
	Generation int64  `json:"Generation"`
	Number     int64  `json:"Number"`
	Random     uint64 `json:"Random"`
}

// Compare orders restore points from oldest to newest.
func (p PointID) Compare(q PointID) int {
	return cmp.Or(cmp.Compare(p.Generation, q.Generation), cmp.Compare(p.Number, q.Number), cmp.Compare(p.Random, q.Random))
}

// String returns the restore point's name as shown to users, such as 1-42-9f3a1c07b2e4.
func (p PointID) String() string { return fmt.Sprintf("%d-%d-%012x", p.Generation, p.Number, p.Random) }

// Point is the metadata record of a restore point of the current archive generation. It replaces the record with
// the same number.
type Point struct {
	ID    PointID         `json:"ID"`
	Began kafka.Timestamp `json:"Began"`
	// Stored is the time at which the restore point's object was confirmed to be in the object store. If it is 0,
	// the object may or may not exist.
	Stored kafka.Timestamp `json:"Stored"`
	// Lacking counts the restore point's incomplete partitions, plus the group coordinators whose saved offsets are
	// older than the point.
	Lacking int `json:"Lacking"`
	// Read is the time at which all objects of the restore point were last read back for verification, or 0 if that
	// has not happened.
	Read kafka.Timestamp `json:"Read"`
}

// RemovePoint is the metadata record that removes a restore point.
type RemovePoint struct{ Number int64 }

// Retired is the metadata record of a topic that no longer exists in the cluster but still has objects in the
// archive. Restore points numbered Since or higher do not include the topic. A record with Since 0 removes the
// entry.
type Retired struct {
	ID    kafka.TopicID
	Since int64
	// Name is the last name of a topic that was once undeleted, and otherwise empty. It requires LevelRelease080.
	Name string
}

// backups holds the archive state of a metadata image.
type backups struct {
	archive   *Archive
	manifests ordered.Map[kafka.TopicIDPartition, *Manifest]
	points    ordered.Map[int64, *Point]
	retired   ordered.Map[kafka.TopicID, *Retired]
	walks     [Scrub]*Walk
	damaged   ordered.Map[DamageKey, *DamagedObject]
}

func newBackups(a *Archive) backups {
	return backups{archive: a, manifests: ordered.New[kafka.TopicIDPartition, *Manifest](comparePartitions),
		points: ordered.New[int64, *Point](cmp.Compare[int64]), retired: ordered.New[kafka.TopicID, *Retired](compareTopicIDs),
		damaged: ordered.New[DamageKey, *DamagedObject](DamageKey.Compare)}
}

// Archive returns the cluster's archive record, or nil before `archive init`.
func (i *Image) Archive() *Archive { return i.backups.archive }

// Manifest returns the partition's archive manifest, or nil if nothing of the partition has been uploaded.
func (i *Image) Manifest(id kafka.TopicIDPartition) *Manifest {
	m, _ := ordered.Get(i.backups.manifests, id)
	return m
}

// Points lists the restore points, the oldest first.
func (i *Image) Points() []*Point { return slices.Collect(ordered.Values(i.backups.points)) }

// PointCount returns the number of restore points.
func (i *Image) PointCount() int { return i.backups.points.Len() }

// PointsFrom iterates over the restore points numbered `number` or higher, oldest first.
func (i *Image) PointsFrom(number int64) iter.Seq[*Point] {
	return func(yield func(*Point) bool) {
		for _, p := range ordered.From(i.backups.points, number) {
			if !yield(p) {
				return
			}
		}
	}
}

// PointBefore returns the newest restore point numbered below `number`, or nil.
func (i *Image) PointBefore(number int64) *Point {
	if before, is := ordered.Below(i.backups.points, number); is {
		return i.Point(before)
	}
	return nil
}

// Point returns the restore point with the given number, or nil.
func (i *Image) Point(number int64) *Point {
	p, _ := ordered.Get(i.backups.points, number)
	return p
}

// Retired iterates over the topics that no longer exist but whose archive objects have not been deleted yet.
func (i *Image) Retired() iter.Seq[*Retired] { return ordered.Values(i.backups.retired) }

// IsRetired reports whether the topic no longer exists but is recorded as still having archive objects.
func (i *Image) IsRetired(id kafka.TopicID) bool {
	_, is := ordered.Get(i.backups.retired, id)
	return is
}

// appendRecords appends the records that recreate the archive state. They must follow the topic records, because
// manifests refer to partitions.
func (b backups) appendRecords(out []Record) []Record {
	if b.archive == nil {
		return out
	}
	out = append(out, b.archive)
	for m := range ordered.Values(b.manifests) {
		out = append(out, m)
	}
	for p := range ordered.Values(b.points) {
		out = append(out, p)
	}
	for r := range ordered.Values(b.retired) {
		out = append(out, r)
	}
	for _, w := range b.walks {
		if w != nil {
			out = append(out, w)
		}
	}
	for f := range ordered.Values(b.damaged) {
		out = append(out, f)
	}
	return out
}

func (a *applier) applyBackup(r Record) error {
	b := &a.next.backups
	if x, is := r.(*Archive); is {
		if old := b.archive; old == nil || old.ID != x.ID || old.Generation != x.Generation {
			damaged := b.damaged
			// A new claim of the same archive inherits the older restore points, so it keeps their damaged objects.
			if *b = newBackups(x); old != nil && old.ID == x.ID {
				b.damaged = damaged
			}
			clear(a.manifests)
		}
		b.archive = x
		return nil
	}
	if b.archive == nil {
		return fmt.Errorf("the archive: %w", errUnknown)
	}
	switch r := r.(type) {
	case *Manifest:
		if t := a.topic(r.ID.TopicID); t == nil || int(r.ID.Partition) >= len(t.Partitions) {
			return fmt.Errorf("partition %d of topic %s: %w", r.ID.Partition, r.ID.TopicID, errUnknown)
		}
		a.setManifest(r.ID, r)
	case *Point:
		b.points = ordered.Set(b.points, r.ID.Number, r)
	case *RemovePoint:
		b.points = ordered.Delete(b.points, r.Number)
	case *Walk:
		b.walks[r.Of-1] = r
	case *DamagedObject:
		b.damaged = ordered.Set(b.damaged, r.DamageKey, r)
	case *RemoveDamage:
		b.damaged = ordered.Delete(b.damaged, r.DamageKey)
	case *Retired:
		if b.retired = ordered.Set(b.retired, r.ID, r); r.Since == 0 {
			b.retired = ordered.Delete(b.retired, r.ID)
		}
	}
	return nil
}

// setManifest queues a manifest change, which is applied at the end of the metadata entry because one entry may
// hold thousands. A nil m removes the manifest.
func (a *applier) setManifest(id kafka.TopicIDPartition, m *Manifest) {
	if a.manifests == nil {
		a.manifests = map[kafka.TopicIDPartition]*Manifest{}
	}
	a.manifests[id] = m
}

func (a *applier) finishManifests() {
	changes := make([]ordered.Change[kafka.TopicIDPartition, *Manifest], 0, len(a.manifests))
	for id, m := range a.manifests {
		changes = append(changes, ordered.Change[kafka.TopicIDPartition, *Manifest]{Key: id, Value: m, Gone: m == nil})
	}
	a.next.backups.manifests = ordered.With(a.next.backups.manifests, changes)
}
