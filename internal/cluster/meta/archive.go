package meta

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
)

// Ownership says whether a cluster writes to its archive. The numbers are on disk.
type Ownership uint8

// Only an owner writes and deletes. `archive claim` makes one of each of the others.
const (
	Owner      Ownership = 1
	Recovered  Ownership = 2 // by `cluster recover`
	Conflicted Ownership = 3 // the store has points of another history
	Displaced  Ownership = 4 // another cluster has claimed the archive
)

// String is the word that users see.
func (o Ownership) String() string {
	return [...]string{"", "owner", "recovered", "conflict", "displaced"}[min(o, Displaced)]
}

// Archive is where the backups of a cluster go. Its store is in the brokers' files. A record of another id or generation
// ends all manifests, points, retired topics and walks. Only another id ends flaws.
type Archive struct {
	ID string
	// Generation counts the claims, from 1. Claim tells this one from another cluster's with the same number.
	Generation int64
	Claim      uint64
	Since      kafka.Timestamp // of the claim
	Ownership  Ownership
	NextPoint  int64
	// Horizon is the number of the oldest point that is kept, once earlier ones have expired; 0: none has. Points of earlier
	// generations expire with the first.
	Horizon int64
}

// IsOwned reports whether this cluster writes to it. a may be nil.
func (a *Archive) IsOwned() bool { return a != nil && a.Ownership == Owner }

// VersionsApart is how many manifest versions of a partition one generation has.
const VersionsApart = 1_000_000_000_000

// NextVersion is that of the manifest after m, which may be nil.
func (a *Archive) NextVersion(m *Manifest) int64 {
	if m == nil {
		return a.Generation*VersionsApart + 1
	}
	return m.Version + 1
}

// ManifestState says what a manifest is worth. The numbers are on disk.
type ManifestState uint8

// The states.
const (
	Following ManifestState = 1
	Excluded  ManifestState = 2 // it is empty, because the topic is not backed up
	Damaged   ManifestState = 3 // it, or an object that it lists, is missing or corrupt: all is uploaded anew
	Flawed    ManifestState = 4 // it may list damaged chunks or pages, which are uploaded again
)

// Manifest names the object that lists what the archive has of a partition. It replaces the partition's earlier one.
type Manifest struct {
	ID      kafka.TopicIDPartition
	Version int64
	// Random ends the object's name. One without records has no object, and Size 0.
	Random uint64
	Size   int
	Sum    uint32

	State      ManifestState
	Start, End kafka.Offset
	Bytes      int64             // of its chunks
	Epoch      kafka.LeaderEpoch // of the leader that has offered it
	// Break is the last version that began anew because the log no longer had what was archived; 0: there was none.
	Break int64
	// Whole is the last version for which the log was uploaded from its start. Used is how far compaction had come by then.
	Whole   int64
	WholeAt kafka.Timestamp
	Used    kafka.Offset
	// Flaws counts those that the partition's manifests have had. A leader offers it with the next one, to show that it knew them all.
	Flaws int64
}

// PointID names a restore point. Random tells it from that of a clone.
type PointID struct {
	Generation, Number int64
	Random             uint64
}

// Compare orders points, the oldest first.
func (p PointID) Compare(q PointID) int {
	return cmp.Or(cmp.Compare(p.Generation, q.Generation), cmp.Compare(p.Number, q.Number), cmp.Compare(p.Random, q.Random))
}

// String is the name that users see, such as 1-42-9f3a1c07b2e4.
func (p PointID) String() string { return fmt.Sprintf("%d-%d-%012x", p.Generation, p.Number, p.Random) }

// Point is a restore point of this generation. It replaces the one with its number.
type Point struct {
	ID    PointID
	Began kafka.Timestamp
	// Stored is when its own object was found in the store; 0: it may be in the store, or not.
	Stored kafka.Timestamp
	// Lacking counts its incomplete partitions, and the coordinators whose offsets are older than it.
	Lacking int
	// Read is when the reading of all that it lists has last ended; 0: it has not.
	Read kafka.Timestamp
}

// RemovePoint ends one.
type RemovePoint struct{ Number int64 }

// Retired is a topic that the store has objects of, and the cluster no longer has. No point from number Since on has it.
// With Since 0 the record ends it.
type Retired struct {
	ID    kafka.TopicID
	Since int64
}

// backups is what an image has of its archive.
type backups struct {
	archive   *Archive
	manifests ordered.Map[kafka.TopicIDPartition, *Manifest]
	points    ordered.Map[int64, *Point]
	retired   ordered.Map[kafka.TopicID, *Retired]
	walks     [Scrub]*Walk
	flaws     ordered.Map[FlawKey, *Flaw]
}

func newBackups(a *Archive) backups {
	return backups{archive: a, manifests: ordered.New[kafka.TopicIDPartition, *Manifest](comparePartitions),
		points: ordered.New[int64, *Point](cmp.Compare[int64]), retired: ordered.New[kafka.TopicID, *Retired](compareTopicIDs),
		flaws: ordered.New[FlawKey, *Flaw](FlawKey.Compare)}
}

// Archive is nil before `archive init`.
func (i *Image) Archive() *Archive { return i.backups.archive }

// Manifest is nil for a partition of which nothing was uploaded.
func (i *Image) Manifest(id kafka.TopicIDPartition) *Manifest {
	m, _ := ordered.Get(i.backups.manifests, id)
	return m
}

// Points lists the restore points, the oldest first.
func (i *Image) Points() []*Point { return slices.Collect(ordered.Values(i.backups.points)) }

// PointCount is how many there are.
func (i *Image) PointCount() int { return i.backups.points.Len() }

// PointsFrom goes over those from a number on.
func (i *Image) PointsFrom(number int64) iter.Seq[*Point] {
	return func(yield func(*Point) bool) {
		for _, p := range ordered.From(i.backups.points, number) {
			if !yield(p) {
				return
			}
		}
	}
}

// PointBefore is the newest one below a number, or nil.
func (i *Image) PointBefore(number int64) *Point {
	if before, is := ordered.Below(i.backups.points, number); is {
		return i.Point(before)
	}
	return nil
}

// Point is nil where there is none with the number.
func (i *Image) Point(number int64) *Point {
	p, _ := ordered.Get(i.backups.points, number)
	return p
}

// Retired goes over the topics whose objects are still to be deleted.
func (i *Image) Retired() iter.Seq[*Retired] { return ordered.Values(i.backups.retired) }

// IsRetired reports whether a topic is among them.
func (i *Image) IsRetired(id kafka.TopicID) bool {
	_, is := ordered.Get(i.backups.retired, id)
	return is
}

// appendRecords comes after the topics.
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
	for f := range ordered.Values(b.flaws) {
		out = append(out, f)
	}
	return out
}

func (a *applier) applyBackup(r Record) error {
	b := &a.next.backups
	if x, is := r.(*Archive); is {
		if old := b.archive; old == nil || old.ID != x.ID || old.Generation != x.Generation {
			flaws := b.flaws
			if *b = newBackups(x); old != nil && old.ID == x.ID { // a claim adopts the points that they spoil
				b.flaws = flaws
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
	case *Flaw:
		b.flaws = ordered.Set(b.flaws, r.FlawKey, r)
	case *RemoveFlaw:
		b.flaws = ordered.Delete(b.flaws, r.FlawKey)
	case *Retired:
		if b.retired = ordered.Set(b.retired, r.ID, r); r.Since == 0 {
			b.retired = ordered.Delete(b.retired, r.ID)
		}
	}
	return nil
}

// setManifest takes effect at the end of the entry, which may have thousands. Nil removes it.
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
