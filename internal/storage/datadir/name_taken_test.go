package datadir

import (
	"errors"
	"strings"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/log"
)

// TestOpenLog_NeverTakesADirectoryThatIsNeeded: the metadata log's, one whose log is open,
// and that of a topic whose name differs only in case, open or not yet.
func TestOpenLog_NeverTakesADirectoryThatIsNeeded(t *testing.T) {
	f := newFixture(t)
	_ = f.d.Close()
	f.o.Env.FS = vfs.CaseBlind{FS: f.o.Env.FS}
	metadata := log.Options{FS: f.o.Env.FS, Clock: f.o.Env.Clock, Dir: "/data/" + kafka.MetadataTopic + "-0", Topic: kafka.MetadataTopic,
		Key: journal.Key{TopicID: kafka.MetadataTopicID()}, Config: smallConfig()}
	l, err := log.Create(metadata)
	f.must(err)
	f.must(l.Close())
	before := names(f)
	d, err := Open(f.o)
	f.must(err)
	f.d = d
	defer func() { _ = f.d.Close() }()
	stranger := kafka.TopicIDPartition{TopicID: kafka.TopicID{99}}
	refused := func(topic string) {
		t.Helper()
		_, _, err := f.d.OpenLog(topic, stranger, smallConfig())
		if taken, ok := errors.AsType[*NameTakenError](err); !ok || taken.Topic == "" {
			t.Errorf("%s: %v", topic, err)
		}
	}
	name, id := topicOf(0)
	refused(kafka.MetadataTopic)
	refused("__CLUSTER_metadata")
	refused("TOPIC0") // not open yet
	_, _, err = f.d.OpenLog(name, id, smallConfig())
	f.must(err)
	refused("TOPIC0")
	refused(name)
	if after := names(f); after != before {
		t.Errorf("the directory was\n%s\nand is\n%s", before, after)
	}
	f.must(f.d.Remove(t.Context(), []Removal{{Topic: kafka.MetadataTopic, ID: stranger}, {Topic: "TOPIC0", ID: stranger}}))
	if after := names(f); after != before {
		t.Errorf("a deletion by name took something: the directory was\n%s\nand is\n%s", before, after)
	}
}

// names lists the partitions in the data directory.
func names(f *fixture) (list string) {
	f.t.Helper()
	entries, err := f.o.Env.FS.ReadDir("/data")
	f.must(err)
	for _, e := range entries {
		if e.IsDir {
			list += e.Name + "\n"
		}
	}
	return list
}

// TestSurrender_LongNames: what a topic with the longest name gives up has a directory whose
// name a file system takes.
func TestSurrender_LongNames(t *testing.T) {
	f := newFixture(t)
	defer func() { _ = f.d.Close() }()
	l, _, err := f.d.OpenLog(strings.Repeat("n", 249), kafka.TopicIDPartition{TopicID: kafka.TopicID{55}, Partition: 12}, smallConfig())
	f.must(err)
	f.must(appendTo(f.d, l, &reported{}, 1, 800))
	f.barrier()
	_, err = f.d.Surrender(l, 0)
	f.must(err)
	entries, err := f.o.Env.FS.ReadDir("/data/" + KeptName)
	f.must(err)
	if len(entries) != 1 || len(entries[0].Name) > nameMax || !strings.Contains(entries[0].Name, "n-12."+kafka.TopicID{55}.String()) {
		t.Errorf("kept in %v", entries)
	}
}
