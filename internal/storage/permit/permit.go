package permit

import (
	"errors"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// Cause is why something is removed, as the broker's log says it.
type Cause string

// The causes for which records go.
const (
	RetentionMs    Cause = "retention.ms"
	RetentionBytes Cause = "retention.bytes"
	Compaction     Cause = "compaction"
	StartRaised    Cause = "log start raised"    // by DeleteRecords, or by the leader
	BelowStart     Cause = "below the log start" // segments that nobody could read any more
	Truncated      Cause = "truncated to the leader's log"
	FromScratch    Cause = "copied from scratch"
	Repaired       Cause = "repaired from another replica"
	GivenUp        Cause = "corrupt or missing, and given up"
	Uncompared     Cause = "replaced replica set aside"
	TopicDeleted   Cause = "topic deleted"
	ReplicaRemoved Cause = "replica removed"
	SetAside       Cause = "corrupt log set aside"
	CopyDropped    Cause = "old copy no longer needed" // of what was set aside
)

// Removal names records: those of [From, To), or with Compaction some of them. Both are NoOffset for a whole directory
// whose log is not open, and Topic is empty where only its id is known.
type Removal struct {
	Topic    string
	ID       kafka.TopicIDPartition
	From, To kafka.Offset
	Cause    Cause
}

// Permit allows one removal, as long as its scope lasts. The zero Permit allows nothing.
type Permit struct {
	Removal
	scope *Scope
}

var errNoPermit = errors.New("records cannot be removed without a permit")

// Grant allows a removal, and says so in the broker's log unless it takes no offset. The error is ErrClosed.
func (s *Scope) Grant(r Removal) (Permit, error) {
	if err := s.enter(); err != nil {
		return Permit{}, err
	}
	s.leave()
	if s.log != nil && (r.From < r.To || r.To == kafka.NoOffset) {
		s.log.Info("removing records", "topic", r.Topic, "topic_id", r.ID.TopicID, "partition", r.ID.Partition,
			"from", r.From, "to", r.To, "cause", string(r.Cause))
	}
	return Permit{r, s}, nil
}

// Move renames a file or a directory out of the way.
func (p Permit) Move(name, to string) error {
	return p.do(func(fsys vfs.FS) error { return fsys.Rename(name, to) })
}

// Delete removes a file.
func (p Permit) Delete(name string) error {
	return p.do(func(fsys vfs.FS) error { return fsys.Remove(name) })
}

// DeleteAll removes a directory with all that is in it.
func (p Permit) DeleteAll(dir string) error {
	return p.do(func(fsys vfs.FS) error { return fsys.RemoveAll(dir) })
}

// Cut shortens a file.
func (p Permit) Cut(f vfs.File, size int64) error {
	return p.do(func(vfs.FS) error { return f.Truncate(size) })
}

func (p Permit) do(remove func(vfs.FS) error) error {
	if p.scope == nil {
		return errNoPermit
	}
	return p.scope.do(remove)
}
