package worlds_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vfs"
)

// These are the topics and the group of the unstable mirror source. Each topic has one partition.
const (
	plainTopic  = "fickle-plain"
	keyedTopic  = "fickle-keyed"
	fickleGroup = "fickle-readers"
	// tombstonesKept is the lowest delete.retention.ms for which a standby must notice that it lagged for longer
	// than that time.
	tombstonesKept = time.Minute
)

var fickleTopics = []string{plainTopic, keyedTopic}

// unstableSource is a mirror source that loses, trims and compacts records and recreates its topics. A single
// goroutine performs these steps in sequence, so the test always knows what the source holds.
type unstableSource struct {
	*site
	dice *rand.Rand
	sent int
	// logs has, by topic, the acknowledged records that the source has not lost. Trimmed and compacted records stay
	// in the list.
	logs map[string][]sourceRecord
	// lost has the records that the source lost with a disk. The mirror may still have them.
	lost []sourceRecord
	// commits is the history of the group's committed offset in the plain topic. -1 means no offset.
	commits []commit
	// hiddenFrom maps each topic to the id of its mirror while the link is cut.
	hiddenFrom map[string]string
}

// sourceRecord is a record that the unstable source has acknowledged.
type sourceRecord struct {
	offset     int64
	key, value string // a tombstone has no value
	at         time.Time
	trimmed    bool
	// hiddenFrom is the id of the mirror that cannot have copied the record before it was trimmed.
	hiddenFrom string
}

func startUnstableSource(w *world) []string {
	w.fickle = &unstableSource{site: w.newSite(sourceName+"-fickle", 1), dice: w.dice("fickle source"), logs: map[string][]sourceRecord{}}
	w.fickle.start()
	// Without a default replication factor, a mirror created just after a recovery from one broker would have only
	// one replica.
	return []string{"mirror.link." + fickleLink + ".bootstrap.servers", w.fickle.addresses[0], "default.replication.factor", "3"}
}

func (f *unstableSource) create(topic string) {
	settings := []string{"segment.bytes", smallSegments}
	if topic == keyedTopic {
		settings = append(slices.Clone(compacted), "delete.retention.ms", strconv.FormatInt(tombstonesKept.Milliseconds(), 10))
	}
	f.createTopic(topic, 1, settings...)
	f.write(topic, 1+f.dice.IntN(8))
}

// write produces count records. In the keyed topic, some are tombstones.
func (f *unstableSource) write(topic string, count int) {
	var deeds []sourceRecord
	for range count {
		d := f.newRecord(fmt.Sprint("key", f.dice.IntN(6)))
		if topic == keyedTopic && f.dice.IntN(4) == 0 {
			d.value = ""
		}
		deeds = append(deeds, d)
	}
	f.send(topic, deeds...)
}

func (f *unstableSource) newRecord(key string) sourceRecord {
	f.sent++
	return sourceRecord{key: key, value: fmt.Sprintf("%-300d", f.sent)}
}

func (f *unstableSource) send(topic string, deeds ...sourceRecord) {
	c := f.producer()
	defer c.Close()
	for _, d := range deeds {
		r := &kgo.Record{Topic: topic, Key: []byte(d.key)}
		if d.value != "" {
			r.Value = []byte(d.value)
		}
		f.w.must(c.ProduceSync(context.Background(), r).FirstErr())
		d.offset, d.at, d.hiddenFrom = r.Offset, time.Now(), f.hiddenFrom[topic]
		f.logs[topic] = append(f.logs[topic], d)
		f.w.record("%s: %s=%.8s is acknowledged at offset %d", topic, d.key, d.value, d.offset)
	}
}

func (f *unstableSource) end(topic string) int64 {
	return f.logs[topic][len(f.logs[topic])-1].offset + 1
}

func (f *unstableSource) commit() {
	var offsets kadm.Offsets
	offsets.AddOffset(plainTopic, 0, f.end(plainTopic), -1)
	f.w.insist("commit at the fickle source", func(ctx context.Context) error {
		return f.admin.CommitAllOffsets(ctx, fickleGroup, offsets)
	})
	f.commits = append(f.commits, commit{f.end(plainTopic), time.Now()})
}

func (f *unstableSource) work() {
	f.write(oneOf(f.dice, fickleTopics...), 1+f.dice.IntN(8))
	f.commit()
}

func (f *unstableSource) trim() {
	f.write(plainTopic, 1+f.dice.IntN(8))
	log := f.logs[plainTopic]
	before := f.end(plainTopic) - int64(f.dice.IntN(min(3, len(log))))
	f.w.note("the fickle source trims %s to %d", plainTopic, before)
	var offsets kadm.Offsets
	offsets.AddOffset(plainTopic, 0, before, -1)
	f.w.insist("trim at the fickle source", func(ctx context.Context) error {
		answers, err := f.admin.DeleteRecords(ctx, offsets)
		if err != nil {
			return err
		}
		return answers.Error()
	})
	for i := range log {
		log[i].trimmed = log[i].trimmed || log[i].offset < before
	}
	f.w.tried("the source has trimmed")
}

// forget writes a tombstone and triggers two log cleaner runs. The second run may remove the tombstone.
func (f *unstableSource) forget(pause time.Duration) {
	f.w.note("the fickle source deletes a key, and compacts after %v", pause)
	f.send(keyedTopic, sourceRecord{key: oneOf(f.dice, f.logs[keyedTopic]...).key})
	for _, rest := range []time.Duration{pause, 3 * time.Second} {
		var fillers []sourceRecord
		for range 14 { // enough to roll a segment
			fillers = append(fillers, f.newRecord("filler"))
		}
		f.send(keyedTopic, fillers...)
		<-time.After(rest)
	}
	f.w.tried("the source has compacted")
}

func (f *unstableSource) recreateTopic() {
	topic := oneOf(f.dice, fickleTopics...)
	f.w.note("the fickle source makes %s anew", topic)
	f.deleteTopic(topic, purging, f.dice)
	delete(f.logs, topic)
	if topic == plainTopic {
		f.commits = append(f.commits, commit{-1, time.Now()})
	}
	<-time.After(oneOf(f.dice, 0, 0, 12*time.Second))
	f.create(topic)
	f.w.tried("the source has made a topic anew")
}

// prepareRewind snapshots the source's disk and then writes records and commits an offset. The returned function
// reverts to the snapshot, which loses both.
func (f *unstableSource) prepareRewind() (rewind func()) {
	b := f.broker(0)
	disk := b.Ground.Disk.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep})
	topic, committed := oneOf(f.dice, plainTopic, plainTopic, keyedTopic), f.commits[len(f.commits)-1].offset
	kept := len(f.logs[topic])
	f.write(topic, 1+f.dice.IntN(8))
	f.commit()
	<-time.After(between(f.dice, 0, 4*time.Second))
	return func() {
		f.w.note("the fickle source goes back to an older disk, on which %s ends at %d", topic, f.logs[topic][kept-1].offset+1)
		b.Kill(f.dice.Uint64())
		b.Ground.FS, b.Ground.Disk = disk, disk
		f.lost = append(f.lost, f.logs[topic][kept:]...)
		f.logs[topic], f.commits = f.logs[topic][:kept], append(f.commits, commit{committed, time.Now()})
		f.start()
		f.write(topic, f.dice.IntN(16))
		f.w.tried("the source has rewound")
	}
}

// expose ends the period in which the link was cut, so that records that are not trimmed count as reachable again.
func (f *unstableSource) expose() {
	f.hiddenFrom = nil
	for _, log := range f.logs {
		for i := range log {
			if !log[i].trimmed {
				log[i].hiddenFrom = ""
			}
		}
	}
}

// leastCommit returns the lowest committed offset that the group has had since the given time.
func (f *unstableSource) leastCommit(since time.Time) int64 {
	least := int64(-1)
	for _, c := range f.commits {
		if c.at.Before(since) || c.offset < least {
			least = c.offset
		}
	}
	return least
}
