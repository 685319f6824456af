package datadir

import (
	"errors"
	"path"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/log"
)

// meanwhileFS does something when a file of a directory is opened for writing, once.
type meanwhileFS struct {
	vfs.FS
	dir string
	do  func()
}

func (f *meanwhileFS) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	if do := f.do; do != nil && path.Dir(name) == f.dir && flag&vfs.Write != 0 {
		f.do = nil
		do()
	}
	return f.FS.OpenFile(name, flag)
}

// TestSalvage_Alone: while a log is made to open without what it lacks, nobody else does that,
// as an operator who does not wait for the answer may ask for, and nobody opens it.
func TestSalvage_Alone(t *testing.T) {
	f := newFixture(t)
	f.append(0, 1, 800)
	f.append(0, 2, 800)
	f.barrier()
	f.must(f.d.Close())
	topic, id := topicOf(0)
	segment := path.Join("/data", topic+"-0", "00000000000000000000.log")
	f.must(f.o.Env.FS.Remove(segment))
	meanwhile := &meanwhileFS{FS: f.o.Env.FS, dir: path.Dir(segment)}
	f.o.Env.FS = meanwhile
	d, err := Open(f.o)
	f.must(err)
	defer func() { _ = d.Close() }()
	if _, _, err := d.OpenLog(topic, id, smallConfig()); err == nil {
		t.Fatal("it opens")
	}
	asked := false
	meanwhile.do = func() {
		asked = true
		if _, err := d.Salvage(topic, id, smallConfig(), log.Consent{Reason: "again"}, true); !errors.Is(err, ErrBusy) {
			t.Errorf("a second one: %v", err)
		}
		if _, _, err := d.OpenLog(topic, id, smallConfig()); !errors.Is(err, ErrBusy) {
			t.Errorf("opened meanwhile: %v", err)
		}
	}
	lost, err := d.Salvage(topic, id, smallConfig(), log.Consent{Reason: "rm"}, true)
	if err != nil || len(lost) != 1 || !asked {
		t.Fatalf("%v, %v, asked: %t", lost, err, asked)
	}
	l, _, err := d.OpenLog(topic, id, smallConfig())
	f.must(err)
	if l.End() != lost[0].To {
		t.Errorf("it ends at %d, and lacks %v", l.End(), lost)
	}
}
