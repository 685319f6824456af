package quorum

import (
	"errors"
	"fmt"
	"path"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
)

// memberWithHistory returns a member with a snapshot, committed entries, and one entry that is not committed.
func memberWithHistory(t *testing.T) *rig {
	t.Helper()
	g := env.NewTest(1)
	r, err := openRig(t, g)
	if err != nil {
		t.Fatal(err)
	}
	r.must(register(1))
	r.must(create("before", 1))
	if err := errors.Join(r.takeSnapshot(), g.FS.SyncDir(".")); err != nil {
		t.Fatal(err)
	}
	r.must(create("after", 1))
	open := &pb.Entry{Index: proto.Uint64(r.store.last() + 1), Term: proto.Uint64(r.store.hard.term)}
	if _, err := r.store.append([]*pb.Entry{open}); err != nil {
		t.Fatal(err)
	}
	return r
}

// deleteMatching durably deletes the metadata files and directories whose names match the pattern.
func (r *rig) deleteMatching(pattern string) {
	r.t.Helper()
	for _, dir := range []string{"data/" + StateDirectory, "data/" + LogDirectory, "data"} {
		names, _ := listNames(r.g.FS, dir)
		var err error
		for _, name := range names {
			if matches, _ := path.Match(pattern, name); matches {
				err = errors.Join(err, r.g.FS.RemoveAll(path.Join(dir, name)))
			}
		}
		if err := errors.Join(err, r.g.FS.SyncDir(dir)); err != nil {
			r.t.Fatal(err)
		}
	}
}

func describeStorage(s *storage) string {
	text := fmt.Sprintf("term %d, vote %x, snapshot %d", s.hard.term, s.hard.vote, s.snapIndex)
	for _, x := range s.entries[s.snapIndex+1-s.first:] {
		text += fmt.Sprintf(", entry %d/%d %x", x.GetIndex(), x.GetTerm(), x.GetData())
	}
	return text
}

// startOn describes what a start finds on a disk.
func (r *rig) startOn(disk *vfs.Mem) (string, error) {
	o := testOptions(r.g)
	o.Env.FS, o.Founded = disk, true
	s, _, err := openStorage(&o)
	if err != nil {
		return "", err
	}
	return describeStorage(s), s.close(true)
}

// The power fails at each step of the rewrite. A start then has the vote and every entry. It may refuse only until
// the rewrite has become durable, and only if it would have refused without the rewrite.
func TestRestoreFiles_PowerCutAtEveryStep(t *testing.T) {
	for _, pattern := range []string{"*.log", "vote", "*.checkpoint", "holdfast.state", "holdfast.bounds", "holdfast.identity",
		StateDirectory, LogDirectory, "*"} {
		t.Run(pattern, func(t *testing.T) {
			t.Parallel()
			for step, wasWhole, isDone := 0, false, false; !isDone; step++ {
				r := memberWithHistory(t)
				want := describeStorage(r.store)
				r.deleteMatching(pattern)
				r.g.Disk.CrashAfter(step)
				deleted, err := r.restoreFiles()
				isDone = !r.g.Disk.Crashed()
				if len(deleted) == 0 || isDone && err != nil {
					t.Fatalf("step %d: found %q deleted, error %v", step, deleted, err)
				}
				mustStart := wasWhole || isDone
				for seed := range uint64(4) {
					cut := vfs.CrashOptions{Seed: seed}
					if seed == 0 {
						cut.Kind = vfs.CrashDrop
					}
					got, err := r.startOn(r.g.Disk.CrashClone(cut))
					_, isRefused := errors.AsType[*CorruptionError](err)
					if got != want && (mustStart || !isRefused) {
						t.Fatalf("step %d, seed %d: a start finds %q, error %v; want %q", step, seed, got, err, want)
					}
					wasWhole = wasWhole || seed == 0 && err == nil
				}
			}
		})
	}
}

// A full disk delays the rewrite. Votes and entries after it go to the new files.
func TestRestoreFiles_ContinuesInTheNewFiles(t *testing.T) {
	r := memberWithHistory(t)
	r.deleteMatching("*")
	for _, full := range []string{"vote.tmp", "/data/" + draftLogName + "/*.log"} {
		heal := r.g.Disk.Inject(vfs.Fault{Op: vfs.OpWrite, Path: full, Err: vfs.ErrNoSpace})
		if _, err := r.restoreFiles(); !errors.Is(err, vfs.ErrNoSpace) || r.failed != nil {
			t.Fatalf("without space for %s: error %v, failure %v; want only an error", full, err, r.failed)
		}
		heal()
	}
	if _, err := r.restoreFiles(); err != nil {
		t.Fatal(err)
	}
	s := r.store
	replacement := &pb.Entry{Index: proto.Uint64(s.last()), Term: proto.Uint64(s.hard.term + 1)}
	if err := s.raiseTerm(replacement.GetTerm()); err != nil {
		t.Fatal(err)
	}
	if _, err := s.append([]*pb.Entry{replacement}); err != nil {
		t.Fatal(err)
	}
	got, err := r.startOn(r.g.Disk.CrashClone(vfs.CrashOptions{Kind: vfs.CrashDrop}))
	if want := describeStorage(s); got != want {
		t.Errorf("a start finds %q, error %v; want %q", got, err, want)
	}
}
