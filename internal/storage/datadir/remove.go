package datadir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
)

// Suffixes of directories that no log is opened in, as Kafka has them.
const (
	trashSuffix = "-delete" // being deleted
	straySuffix = "-stray"  // set aside: of a topic that the metadata does not know
	// damagedSuffix: set aside until the replica that was made anew has everything.
	damagedSuffix = "-damaged"
)

// Removal names what is to be deleted of one partition of a topic that the
// metadata says is deleted.
type Removal struct {
	Topic string
	ID    kafka.TopicIDPartition
	Log   *log.Log // nil: it is not open; its directory goes if it is this topic's
	// Keep sets the directory aside, until DropDamaged: what is in it may be needed yet.
	Keep bool
	// Stray sets it aside for good, until an operator decides.
	Stray bool
	// Deleted: the whole topic goes, and not only its replica here.
	Deleted bool
}

// named is the removal as its permit has it.
func (r *Removal) named() permit.Removal {
	x := wholeDirectory(r.Topic, r.ID, permit.ReplicaRemoved)
	if r.Log != nil {
		x.From, x.To = r.Log.Start(), r.Log.End()
	}
	switch {
	case r.Stray:
		x.Cause = permit.Uncompared
	case r.Keep:
		x.Cause = permit.SetAside
	case r.Deleted:
		x.Cause = permit.TopicDeleted
	}
	return x
}

func wholeDirectory(topic string, id kafka.TopicIDPartition, cause permit.Cause) permit.Removal {
	return permit.Removal{Topic: topic, ID: id, From: kafka.NoOffset, To: kafka.NoOffset, Cause: cause}
}

// dropCopy deletes a directory that was set aside.
func (d *Dir) dropCopy(name string) error {
	id, _ := parseDamaged(name) // the caller has chosen it by its name
	allowed, err := d.permits.Grant(wholeDirectory("", id, permit.CopyDropped))
	if err != nil {
		return err
	}
	return allowed.DeleteAll(path.Join(d.o.Dir, name))
}

// doomed is a directory that is being deleted.
type doomed struct {
	key   journal.Key // zero: nothing was ever in it
	dir   string      // empty: it was lost, and only what is known of it goes
	trash string
	keep  bool
	// named is what its permit says; zero: a replica of key, whose log is not open.
	named   permit.Removal
	allowed permit.Permit
}

func (d *Dir) grant(x doomed) (permit.Permit, error) {
	if x.named.Cause == "" {
		x.named = wholeDirectory("", idOf(x.key), permit.ReplicaRemoved)
	}
	return d.permits.Grant(x.named)
}

func idOf(key journal.Key) kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: key.TopicID, Partition: key.Partition}
}

// Remove deletes logs: their journal entries are fenced, their directories moved
// out of the way, durably, and then their bytes go, or are left to the sweeper. All of them share the syncs.
// Nothing may be submitted for them any more. It works on a full disk, because it
// may be what gives space back. After an error the call may be repeated with Log
// nil; a log that is open is closed then. It must not run beside an OpenLog of the same
// name.
func (d *Dir) Remove(ctx context.Context, list []Removal) error {
	d.mu.Lock()
	for i := range list {
		d.mu.deleted[list[i].ID.TopicID] = true
	}
	d.mu.Unlock()
	if err := d.Barrier(ctx); err != nil {
		return err
	}
	var (
		gone   []doomed
		failed []error
	)
	for i := range list {
		x, found, err := d.doom(&list[i])
		x.keep, x.named = list[i].Keep || list[i].Stray, list[i].named()
		if err != nil {
			failed = append(failed, err)
			if !list[i].Deleted { // The journal entries of a purged topic go even if its directory cannot.
				continue
			}
		}
		if found {
			gone = append(gone, x)
		}
		if key := keyOf(list[i].ID); (!found || x.key != key) && d.existed(key) {
			gone = append(gone, doomed{key: key})
		}
	}
	failed = append(failed, d.discard(gone))
	if err := errors.Join(failed...); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range list {
		delete(d.mu.deleted, list[i].ID.TopicID)
		d.forgetPointsLocked(keyOf(list[i].ID)) // a directory that was lost before is missed no more
	}
	return nil
}

// RemoveLog is Remove for one open log.
func (d *Dir) RemoveLog(ctx context.Context, l *log.Log) error {
	id := kafka.TopicIDPartition{TopicID: l.Key().TopicID, Partition: l.Key().Partition}
	return d.Remove(ctx, []Removal{{Topic: l.Topic(), ID: id, Log: l}})
}

// doom finds the directory of a removal; found is false where there is none, or
// one of somebody else.
func (d *Dir) doom(r *Removal) (x doomed, found bool, err error) {
	if r.Log != nil {
		d.shut(r.Log)
		return doomed{key: r.Log.Key(), dir: r.Log.Dir()}, true, nil
	}
	dir := path.Join(d.o.Dir, kafka.TopicPartition{Topic: r.Topic, Partition: r.ID.Partition}.String())
	id, err := logfile.ReadIdentity(d.o.Env.FS, dir)
	if _, rot := errors.AsType[*log.CorruptionError](err); r.Keep && (rot || vfs.BadSector(err) || errors.Is(err, log.ErrUnfinished)) {
		// Nothing says whose it was, but whose it is to be; what is known of that one goes.
		return doomed{key: d.options(dir, &NewLog{Topic: r.Topic, ID: r.ID}).Key, dir: dir}, true, nil
	}
	if errors.Is(err, log.ErrUnfinished) {
		return d.doomUnfinished(dir)
	}
	if err != nil {
		return doomed{}, false, fmt.Errorf("delete %s: %w", dir, err)
	}
	return doomed{key: id.Key, dir: dir}, id.Key.TopicID == r.ID.TopicID, nil
}

// shut closes a log that is deleted and takes it out of the directory's hands.
func (d *Dir) shut(l *log.Log) {
	l.Discard()
	d.mu.Lock()
	if s := d.mu.logs[l]; s != nil {
		delete(d.mu.held, s)
		d.exportLocked(s)
	}
	delete(d.mu.logs, l)
	delete(d.mu.byKey, l.Key())
	d.mu.Unlock()
}

// doomUnfinished looks at what a creation that did not come to its end has left.
// It holds nothing: no log was ever open there. It is nobody's, and goes.
func (d *Dir) doomUnfinished(dir string) (x doomed, found bool, err error) {
	empty, err := log.IsEmpty(d.o.Env.FS, dir)
	if errors.Is(err, fs.ErrNotExist) {
		return doomed{}, false, nil
	}
	return doomed{dir: dir}, empty && err == nil, err
}

// discard fences keys and deletes their directories. From the fences on the data
// directory knows the logs no more.
func (d *Dir) discard(list []doomed) error {
	if len(list) == 0 {
		return nil
	}
	for i, x := range list {
		if x.dir != "" {
			var err error
			if list[i].allowed, err = d.grant(x); err != nil {
				return fmt.Errorf("delete %s: %w", x.dir, err)
			}
		}
		if err := d.keepUnread(x); err != nil {
			return fmt.Errorf("set %s aside: %w", x.dir, err)
		}
		if x.key != (journal.Key{}) {
			d.wiper.note(idOf(x.key), 0)
		}
	}
	// Before the fences: no entry of a log may follow its fence, and a checkpoint keeps the
	// fences of the logs whose points are forgotten.
	for _, x := range list {
		d.mu.Lock()
		left := d.mu.byKey[x.key]
		d.mu.Unlock()
		if left != nil { // a removal that gave up before it closed the log
			d.shut(left.log)
		}
		d.mu.Lock()
		d.forgetPointsLocked(x.key)
		delete(d.mu.noteHigh, x.key)
		d.mu.Unlock()
	}
	if err := d.fenceAll(list); err != nil {
		return fmt.Errorf("fence %s: %w", list[0].dir, err)
	}
	for _, x := range list {
		if err := d.forgetUnread(x.key); err != nil {
			return err
		}
	}
	return d.moveAway(slices.DeleteFunc(list, func(x doomed) bool { return x.dir == "" }))
}

// moveAway renames directories, durably, and deletes those that are not to be kept.
func (d *Dir) moveAway(list []doomed) error {
	if len(list) == 0 {
		return nil
	}
	fsys := d.o.Env.FS
	for i := range list {
		list[i].trash = d.beside(list[i].dir, trashSuffix)
		if list[i].keep {
			list[i].trash = d.damagedName(list[i].key)
		}
		if list[i].allowed.Cause == permit.Uncompared {
			list[i].trash = d.beside(list[i].dir, straySuffix)
		}
		err := list[i].allowed.Move(list[i].dir, list[i].trash)
		if list[i].keep && errors.Is(err, fs.ErrNotExist) {
			continue // the directory is what is missing
		}
		if err != nil {
			return fmt.Errorf("delete %s: %w", list[i].dir, err)
		}
	}
	if err := fsys.SyncDir(d.o.Dir); err != nil {
		return fmt.Errorf("delete %s: %w", list[0].dir, err)
	}
	return d.empty(slices.DeleteFunc(list, func(x doomed) bool { return x.keep || d.sweeper.take(x) }))
}

// JournalRest is the directory, in one that was set aside, for what only the journal had.
const JournalRest = "journal"

// keepUnread puts the batches that only the journal has into a directory that is set aside,
// before they are fenced.
func (d *Dir) keepUnread(x doomed) error {
	if !x.keep {
		return nil
	}
	d.mu.Lock()
	entries := d.mu.unread[x.key]
	d.mu.Unlock()
	var rest []byte
	base := kafka.NoOffset
	for i := range entries {
		if entries[i].Kind == journal.Data {
			if base == kafka.NoOffset {
				base = entries[i].Base
			}
			rest = append(rest, entries[i].Payload...)
		}
	}
	if len(rest) == 0 {
		return nil
	}
	fsys, dir := d.o.Env.FS, path.Join(x.dir, JournalRest)
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	if err := vfs.WriteFile(fsys, path.Join(dir, fmt.Sprintf("%020d.log", base)), rest); err != nil {
		return err
	}
	return fsys.SyncDir(x.dir)
}

// damagedName is a new name for a directory that stays until DropDamaged.
func (d *Dir) damagedName(key journal.Key) string {
	return d.beside(path.Join(d.o.Dir, fmt.Sprintf("%s-%d", key.TopicID, key.Partition)), damagedSuffix)
}

// renewedMark and a leader epoch follow the word in the name of what Renew has kept.
const renewedMark = "+"

// parseDamaged reads the name of a directory that Remove kept: topic id, partition and a
// word drawn at random.
func parseDamaged(name string) (id kafka.TopicIDPartition, ok bool) {
	name, kept := strings.CutSuffix(name, damagedSuffix)
	tp, isPartition := parsePartition(name[:max(0, strings.LastIndexByte(name, '.'))])
	topic, err := kafka.ParseUUID(tp.Topic)
	return kafka.TopicIDPartition{TopicID: kafka.TopicID(topic), Partition: tp.Partition}, kept && isPartition && err == nil
}

// fenceAll declares dead what the journal holds of the keys, with one round.
func (d *Dir) fenceAll(list []doomed) error {
	// Not for a caller's context: a fence must not become durable behind the back
	// of somebody who has given up.
	return d.await(d.ctx, func(g *group) {
		for _, x := range list {
			if x.key != (journal.Key{}) {
				g.fences = append(g.fences, journal.Entry{Kind: journal.Fence, Key: x.key})
			}
		}
	})
}

// removesAtOnce is how many directories are deleted side by side.
const removesAtOnce = 4

// empty deletes the bytes of directories that are out of the way.
func (d *Dir) empty(list []doomed) error {
	if len(list) == 0 {
		return nil
	}
	errs := make([]error, len(list))
	places := make(chan struct{}, removesAtOnce)
	var all sync.WaitGroup
	for i := range list[1:] {
		places <- struct{}{}
		all.Go(func() {
			errs[i+1] = list[i+1].allowed.DeleteAll(list[i+1].trash)
			<-places
		})
	}
	errs[0] = list[0].allowed.DeleteAll(list[0].trash)
	all.Wait()
	return errors.Join(errs...)
}

// nameMax is the longest name of a directory, in bytes.
const nameMax = 255

// beside is a new name for a directory that is moved out of the way.
func (d *Dir) beside(dir, suffix string) string {
	return path.Join(path.Dir(dir), extended(path.Base(dir), fmt.Sprintf(".%s%s", kafka.NewUUID(d.o.Env.Rand), suffix)))
}

// extended is the name of a partition's directory with a word behind it. Of a long topic's
// name it has the beginning.
func extended(name, word string) string {
	if over := len(name) + len(word) - nameMax; over > 0 {
		dash := strings.LastIndexByte(name, '-')
		name = name[:dash-over] + name[dash:]
	}
	return name + word
}

// NameTakenError says that a partition has no place for its log, because its topic's name
// gives it the directory of somebody else. What lies there is served, and stays.
type NameTakenError struct {
	Dir   string
	Topic string // whose directory it is
}

// Error says whose it is and what to do.
func (e *NameTakenError) Error() string {
	return fmt.Sprintf("%s contains the log of %s, and cannot hold a second one: delete this topic, and create it again under another name", e.Dir, e.Topic)
}

// mayClear refuses to move a directory that somebody else needs: one that is open, the
// metadata log, and that of a topic whose name differs only in case, where the file system
// does not tell them apart.
func (d *Dir) mayClear(found log.Identity, topic, dir string) error {
	d.mu.Lock()
	open, deleted := d.mu.byKey[found.Key] != nil, d.mu.deleted[found.Key.TopicID]
	d.mu.Unlock()
	alike := found.Topic != topic && strings.EqualFold(found.Topic, topic)
	if found.Key.TopicID == kafka.MetadataTopicID() || !deleted && (open || alike) {
		return &NameTakenError{Dir: dir, Topic: found.Topic}
	}
	return nil
}

// clear makes room where another topic's log lies in the way of a new one.
func (d *Dir) clear(key journal.Key, dir string) error {
	d.mu.Lock()
	deleted := d.mu.deleted[key.TopicID]
	d.mu.Unlock()
	if deleted {
		d.o.Log.Warn("deleting a partition directory of a topic that was deleted", "dir", dir, "topic_id", key.TopicID)
		return d.discard([]doomed{{key: key, dir: dir, named: wholeDirectory("", idOf(key), permit.TopicDeleted)}})
	}
	// Nothing says that this topic was deleted: perhaps the metadata is older than
	// the data. Its journal entries stay, for whoever puts it back.
	aside := d.beside(dir, straySuffix)
	if err := d.o.Env.FS.Rename(dir, aside); err != nil {
		return fmt.Errorf("set %s aside: %w", dir, err)
	}
	if err := d.o.Env.FS.SyncDir(d.o.Dir); err != nil {
		return fmt.Errorf("set %s aside: %w", dir, err)
	}
	d.o.Log.Error("a partition directory belongs to a topic that is not in the metadata; it was set aside, and is never deleted automatically", "dir", dir, "now", aside, "topic_id", key.TopicID)
	return nil
}

// Stray is a directory that has the form of a partition's.
type Stray struct {
	Dir  string // its name in the data directory
	Name kafka.TopicPartition
	// Aside says that it was set aside under another name.
	Aside bool
}

// PartitionDirs lists the directories whose names are those of partitions, or of
// partitions that were set aside, in the order of their names.
func (d *Dir) PartitionDirs() ([]Stray, error) {
	entries, err := d.o.Env.FS.ReadDir(d.o.Dir)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", d.o.Dir, err)
	}
	var out []Stray
	for _, e := range entries {
		if !e.IsDir {
			continue
		}
		name, aside := strings.CutSuffix(e.Name, straySuffix)
		if aside {
			name = name[:max(0, strings.LastIndexByte(name, '.'))]
		}
		if tp, ok := parsePartition(name); ok {
			out = append(out, Stray{Dir: e.Name, Name: tp, Aside: aside})
		}
	}
	return out, nil
}

func parsePartition(name string) (kafka.TopicPartition, bool) {
	dash := strings.LastIndexByte(name, '-')
	if dash <= 0 {
		return kafka.TopicPartition{}, false
	}
	index, err := strconv.ParseUint(name[dash+1:], 10, 31)
	tp := kafka.TopicPartition{Topic: name[:dash], Partition: kafka.PartitionIndex(index)}
	return tp, err == nil && tp.String() == name
}

func (d *Dir) forgetPointsLocked(key journal.Key) {
	delete(d.mu.cleanLogs, key)
	delete(d.mu.missing, key)
	if _, ok := d.mu.points[key]; ok {
		delete(d.mu.points, key)
		d.mu.unstored[key] = struct{}{}
		d.mu.forgets++
		d.mu.forgotten[key] = forgottenPoints{round: d.mu.noted + 1, number: d.mu.forgets}
	}
}

// removeTrash deletes what a crash left of directories that were being deleted, and of a copy of journal entries.
func (d *Dir) removeTrash() error {
	entries, err := d.o.Env.FS.ReadDir(d.o.Dir)
	if err != nil {
		return fmt.Errorf("read %s: %w", d.o.Dir, err)
	}
	for _, e := range entries {
		isTrash := e.IsDir && strings.HasSuffix(e.Name, trashSuffix)
		if !isTrash && e.Name != asideName+journal.SavingSuffix {
			continue
		}
		if err := d.o.Env.FS.RemoveAll(path.Join(d.o.Dir, e.Name)); err != nil {
			return fmt.Errorf("delete %s: %w", e.Name, err)
		}
	}
	return nil
}
