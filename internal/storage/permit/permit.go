package permit

import (
	"errors"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// Cause is the reason for a removal, as it appears in the broker's log.
type Cause string

// The causes for which records are removed.
const (
	RetentionMs    Cause = "retention.ms"
	RetentionBytes Cause = "retention.bytes"
	Evicted        Cause = "evicted to the store" // by local.retention.ms or local.retention.bytes
	Compaction     Cause = "compaction"
	StartRaised    Cause = "log start raised"    // by a DeleteRecords request, or to follow the leader
	BelowStart     Cause = "below the log start" // segments that consumers could not read any more
	Truncated      Cause = "truncated to the leader's log"
	FromScratch    Cause = "copied from scratch"
	Repaired       Cause = "repaired from another replica"
	RecordedLost   Cause = "corrupt or missing, and given up"
	Uncompared     Cause = "replaced replica set aside"
	TopicDeleted   Cause = "topic deleted"
	ReplicaRemoved Cause = "replica removed"
	SetAside       Cause = "corrupt log set aside"
	CopyDropped    Cause = "old copy no longer needed" // a directory that was set aside earlier
)

// Removal describes the records to remove: all records in [From, To), or some of them if the cause is Compaction.
// Both offsets are NoOffset for a whole directory whose log is not open. Topic is empty if only the topic id is
// known.
type Removal struct {
	Topic    string
	ID       kafka.TopicIDPartition
	From, To kafka.Offset
	Cause    Cause
}

// Permit authorises one removal for as long as its Scope has not ended. The zero Permit allows nothing.
type Permit struct {
	Removal
	scope *Scope
}

var errNoPermit = errors.New("records cannot be removed without a permit")

// Grant returns a permit for a removal, and writes the removal to the broker's log unless its offset range is
// empty, or was logged when the log start offset rose. It returns ErrClosed if the scope has ended.
func (s *Scope) Grant(r Removal) (Permit, error) {
	if err := s.enter(); err != nil {
		return Permit{}, err
	}
	s.leave()
	if s.log != nil && r.Cause != BelowStart && (r.From < r.To || r.To == kafka.NoOffset) {
		s.log.Info("removing records", "topic", r.Topic, "topic_id", r.ID.TopicID, "partition", r.ID.Partition,
			"from", r.From, "to", r.To, "cause", string(r.Cause))
	}
	return Permit{r, s}, nil
}

// Move renames a file or directory that is being removed or set aside.
func (p Permit) Move(name, to string) error {
	return p.do(func(fsys vfs.FS) error { return fsys.Rename(name, to) })
}

// Delete removes a file.
func (p Permit) Delete(name string) error {
	return p.do(func(fsys vfs.FS) error { return fsys.Remove(name) })
}

// DeleteAll removes a directory and all its contents.
func (p Permit) DeleteAll(dir string) error {
	return p.do(func(fsys vfs.FS) error { return fsys.RemoveAll(dir) })
}

// TruncateFile shortens a file to `size` bytes.
func (p Permit) TruncateFile(f vfs.File, size int64) error {
	return p.do(func(vfs.FS) error { return f.Truncate(size) })
}

func (p Permit) do(remove func(vfs.FS) error) error {
	if p.scope == nil {
		return errNoPermit
	}
	return p.scope.do(remove)
}
