package broker

import (
	"cmp"
	"errors"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/datadir"
)

// A stray is a partition directory that the metadata does not assign to this broker, or that was set aside. Nothing
// proves that a stray is safe to delete, so the broker keeps it for an operator to inspect.

// strayScanInterval is how often the data directory is rescanned while stray directories exist. An operator may
// delete them or assign their partitions to this broker.
const strayScanInterval = 5 * time.Second

// strayScan is the result of one scan of the data directory for stray partition directories. It is immutable.
type strayScan struct {
	at    time.Time
	dirs  map[string]bool // stray directories that were already logged
	count int
	// inPlace lists the stray directories that would be opened if their partitions were assigned to this broker.
	inPlace []kafka.TopicIDPartition
	// oldCopies are the logs that were set aside for a rebuild. They are not included in count, because whether an
	// old copy is a stray changes with the metadata.
	oldCopies []datadir.OldCopy
	// err is set if the scan failed. The other results then come from the previous scan and may be incomplete.
	err error
}

var errNotListed = errors.New("the broker is starting, and has not listed its directories yet")

// scanStrays scans the data directory for stray partition directories and logs the new ones. Only the reconciling
// goroutine may call it.
func (b *Broker) scanStrays() {
	b.mu.Lock()
	image := b.mu.last
	b.mu.Unlock()
	if image == nil {
		return
	}
	b.setAsideSince.Store(false)
	dirs, dirsErr := b.o.Dir.PartitionDirs()
	oldCopies, copiesErr := b.o.Dir.OldCopies()
	if err := cmp.Or(dirsErr, copiesErr); err != nil {
		stale := *b.strays.Load()
		stale.at, stale.err = b.o.Env.Clock.Now(), err
		b.strays.Store(&stale)
		return
	}
	byDir := make(map[string]*meta.Topic, image.TopicCount())
	for t := range image.EachTopic() {
		byDir[t.Dir()] = t
	}
	before, found := b.strays.Load(), &strayScan{at: b.o.Env.Clock.Now(), dirs: map[string]bool{}, oldCopies: oldCopies}
	for _, x := range dirs {
		id, isInPlace := partitionOfDir(x, byDir[x.Name.Topic])
		if x.Dir == quorum.LogDirectory || isInPlace && b.hasUseFor(id, image) {
			continue
		}
		found.dirs[x.Dir] = true
		if !before.dirs[x.Dir] {
			b.logStray(x, isInPlace)
		}
		if !isOldMetadata(x) {
			found.count++
		}
		if isInPlace {
			found.inPlace = append(found.inPlace, id)
			b.setAsideAfterLoss(id, image)
		}
	}
	for _, c := range oldCopies {
		found.dirs[c.Dir] = b.isStray(c)
		if found.dirs[c.Dir] && !before.dirs[c.Dir] {
			b.o.Log.Warn("the old copy of a replica is kept: it may have the only good copy of some records. If it stays, read it with "+
				"'holdfast log dump', and then remove it by hand", "dir", c.Dir)
		}
	}
	b.strays.Store(found)
}

// rescanStrays repeats the scan for stray directories if a directory was just set aside. It also rescans
// periodically while strays exist or the last scan failed, and otherwise does no I/O.
func (b *Broker) rescanStrays() {
	last := b.strays.Load()
	mayHaveSome := last.count+len(last.oldCopies) > 0 || last.err != nil
	if b.setAsideSince.Load() || mayHaveSome && b.o.Env.Clock.Since(last.at) >= strayScanInterval {
		b.scanStrays()
	}
}

func isOldMetadata(x datadir.Stray) bool { return x.Aside && x.Name.Topic == kafka.MetadataTopic }

// partitionOfDir returns the partition of topic t that a directory is named after. The result `exists` is false if
// the directory was set aside, if t is nil, or if t has no such partition.
func partitionOfDir(x datadir.Stray, t *meta.Topic) (id kafka.TopicIDPartition, exists bool) {
	if x.Aside || t == nil || int(x.Name.Partition) >= len(t.Partitions) {
		return id, false
	}
	return kafka.TopicIDPartition{TopicID: t.ID, Partition: x.Name.Partition}, true
}

func (b *Broker) hasUseFor(id kafka.TopicIDPartition, image *meta.Image) bool {
	state, _ := image.Partition(id)
	b.mu.Lock()
	defer b.mu.Unlock()
	_, isGoing := b.mu.dropped[id]
	return state.HasReplica(b.o.Self) || b.mu.spares[id] != nil || isGoing
}

func (b *Broker) logStray(x datadir.Stray, isInPlace bool) {
	const stray = "a partition directory does not belong to any replica of this broker; it is kept: "
	switch {
	case isOldMetadata(x):
		b.o.Log.Warn("the metadata of an older copy of this directory is still kept; remove it by hand", "dir", x.Dir)
	case isInPlace:
		b.o.Log.Warn(stray+"it may have the only good copy of some records. 'holdfast topic move' with this broker among the replicas "+
			"uses it again; remove it by hand only when the whole partition can be read", "dir", x.Dir, "topic", x.Name.Topic,
			"partition", x.Name.Partition, "set_aside", false)
	default:
		b.o.Log.Warn(stray+"it may have the only copy of records that the partition has lost. Read it with 'holdfast log dump', "+
			"and then remove it by hand", "dir", x.Dir, "topic", x.Name.Topic, "partition", x.Name.Partition, "set_aside", x.Aside)
	}
}

// Strays returns the number of stray partition directories at the last scan.
func (b *Broker) Strays() int {
	last := b.strays.Load()
	count := last.count
	for _, c := range last.oldCopies {
		if b.isStray(c) {
			count++
		}
	}
	return count
}

// StraysErr returns the error of the last scan for stray directories. If it is not nil, Strays and KeptInPlace may
// be incomplete.
func (b *Broker) StraysErr() error { return b.strays.Load().err }
