package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// A truncated log tail that is set aside is stored as a directory under KeptName. The directory's name holds
// everything that the loss ledger (the cluster's list of data losses) needs. The name ends in the suffix
// `unreported` until the ledger has an entry for the tail.
const (
	tailMark     = ".tail."
	tailFormat   = "%s %d %d %d-%d %s"
	afterCrash   = "crash"
	afterRestore = "restore"
	unreported   = ".unreported"
	draftSuffix  = ".tmp"
	labelMax     = 128 // A file name may have at most 255 bytes.
)

// Tail is a range of offsets [From, To) that a follower had and its leader lacks. The records may have been
// acknowledged.
type Tail struct {
	ID       kafka.TopicIDPartition
	Epoch    kafka.LeaderEpoch // the last leader epoch in the follower's log
	From, To kafka.Offset
	// Restored is true if there is evidence that a leader was running on a data directory restored from a backup.
	Restored bool
	label    string // a prefix of the log directory's name, to help human readers
}

// name returns the tail's directory name, for example "orders-0.tail.TOPIC_ID.0.7.100-200.crash".
func (t Tail) name() string {
	after := afterCrash
	if t.Restored {
		after = afterRestore
	}
	fields := fmt.Sprintf(tailFormat, t.ID.TopicID, t.ID.Partition, t.Epoch, t.From, t.To, after)
	return t.label + tailMark + strings.ReplaceAll(fields, " ", ".")
}

func parseTail(name string) (t Tail, ok bool) {
	at := strings.LastIndex(name, tailMark)
	if at < 0 {
		return Tail{}, false
	}
	var topic, after string
	fields := strings.ReplaceAll(name[at+len(tailMark):], ".", " ")
	if _, err := fmt.Sscanf(fields, tailFormat, &topic, &t.ID.Partition, &t.Epoch, &t.From, &t.To, &after); err != nil {
		return Tail{}, false
	}
	id, err := kafka.ParseUUID(topic)
	t.ID.TopicID, t.Restored, t.label = kafka.TopicID(id), after == afterRestore, name[:at]
	return t, err == nil && t.name() == name
}

// Tails manages the log tails that followers in one data directory have set aside before truncating. It is safe for
// concurrent use.
type Tails struct {
	d  *Dir
	mu struct {
		sync.Mutex
		unreported []Tail
	}
}

func (x *Tails) dirOf(t Tail) string { return path.Join(x.d.o.Dir, KeptName, t.name()) }

func (x *Tails) loadTails() error {
	entries, err := x.d.o.Env.FS.ReadDir(path.Join(x.d.o.Dir, KeptName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("look for records that were set aside: %w", err)
	}
	for _, e := range entries {
		name, waits := strings.CutSuffix(e.Name, unreported)
		if t, ok := parseTail(name); ok && waits {
			x.add(t)
		}
	}
	return nil
}

func (x *Tails) add(t Tail) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !slices.Contains(x.mu.unreported, t) {
		x.mu.unreported = append(x.mu.unreported, t)
	}
}

func (x *Tails) remove(list ...Tail) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.mu.unreported = slices.DeleteFunc(x.mu.unreported, func(t Tail) bool { return slices.Contains(list, t) })
}

// SetAside durably copies the readable records of a log, starting at the offset `from`, to a separate directory.
// The caller truncates the log afterwards.
func (x *Tails) SetAside(l *log.Log, from kafka.Offset, restored bool) error {
	key := l.Key()
	t := Tail{ID: kafka.TopicIDPartition{TopicID: key.TopicID, Partition: key.Partition}, From: from, Restored: restored}
	t.Epoch, t.To = l.Tail()
	t.label = fmt.Sprintf("%.*s", labelMax, path.Base(l.Dir()))
	// The copy may use the reserved disk space. A full disk is freed only by following the leader, which requires
	// this truncation first.
	s := source{l: l, end: t.To, skip: func(_, _ kafka.Offset) {}, spendsReserve: true}
	// Write under a temporary name, so that a crash cannot leave a partial copy that is reported as complete.
	draft, dir := x.dirOf(t)+draftSuffix, x.dirOf(t)+unreported
	_, err := x.d.keepIn(draft, s, from)
	if err == nil {
		err = x.replace(draft, dir)
	}
	if err == nil {
		err = x.d.o.Env.FS.SyncDir(path.Dir(dir))
	}
	if err != nil {
		return fmt.Errorf("set aside what %s has from offset %d on: %w", l.Dir(), from, err)
	}
	x.add(t)
	x.d.o.Log.Warn("the leader lacks records, and cannot prove that they were never acknowledged: they are set aside",
		"topic", l.Topic(), "partition", key.Partition, "from", t.From, "to", t.To, "dir", x.dirOf(t))
	return nil
}

// replace renames the copy `from` to `to`. If `to` already exists, `from` is deleted instead: the existing copy has
// the same records, and was left by a crash before the truncation.
func (x *Tails) replace(from, to string) error {
	fsys := x.d.o.Env.FS
	if _, err := fsys.Stat(to); err == nil {
		return fsys.RemoveAll(from)
	}
	return fsys.Rename(from, to)
}

// UnreportedTails lists the set-aside tails that are not yet recorded in the cluster's loss ledger.
func (x *Tails) UnreportedTails() []Tail {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Clone(x.mu.unreported)
}

// Reported durably marks the given tails as recorded in the cluster's loss ledger.
func (x *Tails) Reported(list []Tail) error {
	for _, t := range list {
		if err := x.replace(x.dirOf(t)+unreported, x.dirOf(t)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("note that %s is in the loss ledger: %w", x.dirOf(t), err)
		}
	}
	x.remove(list...)
	return x.d.o.Env.FS.SyncDir(path.Join(x.d.o.Dir, KeptName))
}
