package quorum

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/invariant"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// What follows is for a cluster whose metadata quorum has lost its majority for good
// (package rescue). Nobody has the directory open.

// Remains is the metadata in a directory.
type Remains struct {
	// Image has every entry that is stored, whether it is known to be committed or not: with
	// the majority, whoever could tell is gone.
	Image  *meta.Image
	Voters []Voter // nil: they were being changed
	// Heard is when this member is known to have heard another one last; zero: it is not
	// known. It can have been later: what does not change is not written down.
	Heard time.Time
}

// copiedMax bounds one file of the metadata that is looked at in memory.
const copiedMax = 1 << 30

// MetadataDirectories are those that hold the metadata of a data directory.
func MetadataDirectories() []string { return []string{StateDirectory, LogDirectory} }

// IsMetadataFile reports whether a file of these directories says something.
func IsMetadataFile(name string) bool { return name != reserveName && path.Ext(name) != ".tmp" }

// openCopy goes through the start of a member on a copy of its metadata in memory.
func openCopy(o Options) (*storage, snapshot, error) {
	copied := vfs.NewMem(1)
	for _, name := range append(MetadataDirectories(), readyLogName) {
		if err := copyInto(copied, o.Env.FS, path.Join(o.Dir, name)); err != nil {
			return nil, snapshot{}, err
		}
	}
	look := o
	look.Env.FS, look.Founded, look.Join, look.Replaces, look.Log = copied, true, false, kafka.DirectoryID{}, slog.New(slog.DiscardHandler)
	return openStorage(&look)
}

// Rehearse returns the error with which a start would refuse the metadata of a founded directory. It changes nothing.
func Rehearse(o Options) error {
	store, _, err := openCopy(o)
	if err != nil {
		return err
	}
	return store.close(true)
}

// ReadRemains reads the metadata and changes nothing.
func ReadRemains(o Options) (*Remains, error) {
	store, snap, err := openCopy(o)
	if err != nil {
		return nil, fmt.Errorf("read metadata: %w", err)
	}
	defer store.close(true)
	r := &Remains{Image: snap.image}
	if r.Image.ClusterID().IsZero() {
		return nil, &CorruptionError{File: path.Join(o.Dir, StateDirectory), Cause: fmt.Errorf("nothing has come from another member yet: %w", errMissing)}
	}
	for _, x := range snap.membership.members {
		if x.roles&(roleVoter|roleOutgoing) != 0 {
			r.Voters = append(r.Voters, Voter{Node: x.node, Directory: x.directory})
		}
	}
	for _, x := range store.entries {
		var records []meta.Record
		if x.GetType() == pb.EntryNormal {
			records, err = decodeData(x)
		} else {
			r.Voters = nil // they have changed since
		}
		if err == nil {
			r.Image, _, err = r.Image.Apply(kafka.Offset(x.GetIndex()), records)
		}
		if err != nil {
			return nil, fmt.Errorf("read metadata entry %d: %w", x.GetIndex(), err)
		}
	}
	if r.Heard, err = lastHeard(&o); err != nil {
		return nil, fmt.Errorf("read metadata: %w", err)
	}
	return r, nil
}

// lastHeard is when this member is known to have heard another one last. Older versions did
// not write it down; how far their file may trail what they knew is taken off its own time.
func lastHeard(o *Options) (time.Time, error) {
	const trails = (roundsTicks + witnessTicks) * tickInterval
	name, self := path.Join(o.Dir, StateDirectory, memoryName), RaftID(o.DirectoryID)
	b, err := vfs.ReadFile(o.Env.FS, name, memoryBytes+1)
	if errors.Is(err, fs.ErrNotExist) {
		return time.Time{}, nil
	}
	if err != nil {
		return time.Time{}, err
	}
	if of, err := decodeMemory(self, b); err == nil && of[self].rounds > 0 {
		return time.UnixMilli(int64(of[self].rounds)), nil
	}
	info, err := o.Env.FS.Stat(name)
	if err != nil || info.Modified.IsZero() {
		return time.Time{}, err
	}
	return info.Modified.Add(-trails), nil
}

func copyInto(to *vfs.Mem, from vfs.FS, dir string) error {
	entries, err := from.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) { // the start says what that means
		return nil
	}
	if err != nil {
		return err
	}
	if err := to.MkdirAll(dir); err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir || !IsMetadataFile(e.Name) {
			continue
		}
		name := path.Join(dir, e.Name)
		b, err := vfs.ReadFile(from, name, copiedMax)
		if err == nil {
			err = vfs.WriteFile(to, name, b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// FoundAnew makes this member the only voter, and image the metadata that it goes on from.
// The image's offset is far above every one of before. After a crash it is called again,
// until ReadRemains shows the image and FoundAnew has returned.
//
// The snapshot decides: before it is there, the directory is what it was, with a later
// term; from then on the next start drops the entries before it (see remake).
func FoundAnew(o Options, image *meta.Image) error {
	dir := path.Join(o.Dir, StateDirectory)
	names, err := snapshotFiles(o.Env.FS, dir)
	if err != nil {
		return err
	}
	if len(names) == 0 {
		return &CorruptionError{File: path.Join(dir, "*"+snapshotSuffix), Cause: errMissing}
	}
	last, _ := parseSnapshotName(names[len(names)-1])
	if index := uint64(image.Offset()); last < index {
		if err := writeAnew(o, dir, image); err != nil {
			return fmt.Errorf("found cluster %s anew: %w", o.ClusterID, err)
		}
	}
	// What this member recalls of others is of directories that come back without their past.
	if err := o.Env.FS.Remove(path.Join(dir, memoryName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("found cluster %s anew: %w", o.ClusterID, err)
	}
	if err := o.Env.FS.SyncDir(dir); err != nil {
		return fmt.Errorf("found cluster %s anew: %w", o.ClusterID, err)
	}
	o.Founded = true
	store, snap, err := openStorage(&o) // as the next start will
	if err != nil {
		return fmt.Errorf("found cluster %s anew: %w", o.ClusterID, err)
	}
	invariant.Check(snap.image.Offset() >= image.Offset(), "a snapshot at %d after one at %d was written", snap.image.Offset(), image.Offset())
	return store.close(false)
}

func writeAnew(o Options, dir string, image *meta.Image) error {
	f, err := openVote(o.Env.FS, path.Join(dir, voteName))
	if err != nil {
		return err
	}
	v := f.last
	v.term, v.vote = v.term+1, 0
	if err := errors.Join(f.store(v), f.file.Close()); err != nil {
		return err
	}
	self := member{raftID: RaftID(o.DirectoryID), node: o.Self, directory: o.DirectoryID, roles: roleVoter}
	s := snapshot{index: uint64(image.Offset()), term: v.term, membership: membership{members: []member{self}}, image: image}
	return writeSnapshot(o.Env.FS, dir, s, s.encode())
}

// JoinAnew forgets the metadata of a directory, which the caller has kept, and makes it one
// that joins a cluster. After a crash it is called again.
func JoinAnew(o Options) error {
	for _, name := range append(MetadataDirectories(), readyLogName) {
		if err := o.Env.FS.RemoveAll(path.Join(o.Dir, name)); err != nil {
			return fmt.Errorf("join cluster %s: %w", o.ClusterID, err)
		}
	}
	dir := path.Join(o.Dir, StateDirectory)
	err := o.Env.FS.MkdirAll(dir)
	if err == nil {
		err = o.Env.FS.SyncDir(o.Dir)
	}
	if err == nil {
		err = join(&o, dir)
	}
	if err != nil {
		return fmt.Errorf("join cluster %s: %w", o.ClusterID, err)
	}
	return nil
}
