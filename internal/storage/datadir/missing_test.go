package datadir

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"testing"
	"testing/synctest"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// TestMissing_UntilItIsRemoved: a directory that held acknowledged data is gone. However
// often the broker starts, no empty log takes its place, with the records in the journal or
// long in their segments; until the replica is made anew.
func TestMissing_UntilItIsRemoved(t *testing.T) {
	for _, checkpointed := range []bool{false, true} {
		t.Run(fmt.Sprintf("checkpointed: %v", checkpointed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { missing(t, checkpointed) })
		})
	}
}

func missing(t *testing.T, checkpointed bool) {
	f := newFixture(t)
	f.append(1, 1, 800)
	f.barrier()
	if checkpointed {
		f.must(f.d.Checkpoint(context.Background()))
	}
	f.o.Env = f.ground.Crash(7).Env
	_ = f.d.Close()
	name, id := topicOf(1)
	open := func() (*log.Log, error) {
		l, _, err := f.d.OpenLog(name, id, smallConfig())
		return l, err
	}
	f.must(f.o.Env.FS.RemoveAll("/data/" + name + "-0"))
	for start := range 3 {
		d, err := Open(f.o)
		f.must(err)
		f.d = d
		for range 2 {
			var rot *log.CorruptionError
			if l, err := open(); !errors.As(err, &rot) {
				t.Fatalf("start %d: a log takes the place of the one that is missing: %v %v", start, l, err)
			}
			f.d.Settle()
		}
		if start < 2 {
			f.must(f.d.Close())
		}
	}
	f.must(f.d.Remove(context.Background(), []Removal{{Topic: name, ID: id, Keep: true}}))
	l, err := open()
	f.must(err)
	told := &reported{}
	f.must(appendTo(f.d, l, told, 1, 800))
	f.barrier()
	f.must(f.d.Close())
	f.d, err = Open(f.o)
	f.must(err)
	defer func() { _ = f.d.Close() }()
	l, err = open()
	f.must(err)
	if end, _ := told.promise(); l.End() < end {
		t.Errorf("the new log ends at %d, %d was durable", l.End(), end)
	}
}

// TestBeside_LongNames: a topic's name may have 249 letters, and a directory's 255.
func TestBeside_LongNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		defer func() { _ = f.d.Close() }()
		for n := 1; n <= 249; n++ {
			dir := fmt.Sprintf("/data/%s-12", strings.Repeat("n", n))
			got := f.d.beside(dir, trashSuffix)
			if name := path.Base(got); len(name) > 255 || path.Dir(got) != "/data" || !strings.Contains(name, "n-12.") {
				t.Fatalf("%d letters: %s", n, got)
			}
		}
	})
}

// TestDamaged_Names: what was set aside is found again, whatever the topic is called.
func TestDamaged_Names(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		defer func() { _ = f.d.Close() }()
		for _, topic := range []string{"a.b-c", "x-damaged", "y.z-damaged", "-"} {
			id := kafka.TopicIDPartition{TopicID: kafka.TopicID{77}, Partition: 3}
			_, _, err := f.d.OpenLog(topic, id, smallConfig())
			f.must(err)
			f.must(f.d.Remove(context.Background(), []Removal{{Topic: topic, ID: id, Log: f.d.mu.byKey[f.d.options("", &NewLog{Topic: topic, ID: id}).Key].log, Keep: true}}))
			_, _, err = f.d.OpenLog(topic, id, smallConfig()) // a live one beside it
			f.must(err)
			seen := 0
			f.must(f.d.DropDamaged(func(found kafka.TopicIDPartition, _ kafka.LeaderEpoch) bool {
				seen++
				return found == id
			}))
			if seen != 1 {
				t.Errorf("%s: %d directories were set aside", topic, seen)
			}
			if _, err := logfile.ReadIdentity(f.o.Env.FS, "/data/"+topic+"-3"); err != nil {
				t.Errorf("%s: the live log is gone: %v", topic, err)
			}
			f.must(f.d.RemoveLog(context.Background(), f.d.mu.byKey[f.d.options("", &NewLog{Topic: topic, ID: id}).Key].log))
		}
	})
}
