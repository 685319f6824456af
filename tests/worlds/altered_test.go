package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/record"
)

// alterRecord corrupts a partition's first batch on the leader's disk while the broker runs. A consumer that does
// not verify checksums, like librdkafka, then reads the partition and must get intact records.
func alterRecord(w *world, b faultTarget) func() {
	w.mu.Lock()
	s := w.streams[slices.IndexFunc(w.streams, func(s *stream) bool { return s.topic == "orders" })]
	w.mu.Unlock()
	// The first few records stay buffered in the broker's memory. With 600, the broker verifies the response while it sends it.
	s.writeRecords([]int32{60, 600}[b.dice.IntN(2)], b.dice)
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	t, err := w.main.describe(ctx, s.topic)
	if err != nil || t.Partitions[0].Leader < 0 {
		return nothing
	}
	leader, name := w.main.broker(int(t.Partitions[0].Leader)-1), path.Join(dataDir, s.topic+"-0", fmt.Sprintf("%020d.log", 0))
	at, original, err := alterOnDisk(leader.Ground.Disk, name)
	if err != nil {
		w.note("nothing is altered in %s of %s: %v", name, leader.Host, err)
		return nothing
	}
	w.note("byte %d is altered in %s of %s", at, name, leader.Host)
	c := w.main.client(kgo.DisableFetchCRCValidation(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{s.topic: {0: kgo.NewOffset().AtStart()}}))
	defer c.Close()
	var got []*kgo.Record
	for len(got) == 0 {
		if got = s.poll(ctx, c); ctx.Err() != nil {
			w.fail("%s: the altered record is not repaired within %v", s.topic, waitTimeout)
		}
	}
	for _, r := range got {
		s.identify("a consumer that verifies no checksum", r)
	}
	// Undo the corruption. If another broker led the partition by then, the damage is still undetected, and the
	// next fault could destroy the good replicas.
	return func() {
		if err := leader.Ground.Disk.Corrupt(name, at, []byte{original}); err != nil {
			w.note("the altered byte is gone: %v", err)
		}
	}
}

// alterOnDisk flips a bit in the last value of a file's first batch, after syncing the file and evicting it from
// the page cache.
func alterOnDisk(disk *vfs.Mem, name string) (at int64, original byte, err error) {
	f, err := disk.OpenFile(name, vfs.Write)
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	content, err := vfs.ReadFile(disk, name, 1<<30)
	if err != nil {
		return 0, 0, err
	}
	h, err := record.ParseHeader(content[:min(len(content), record.HeaderSize)])
	if err != nil {
		return 0, 0, err
	}
	if err := errors.Join(f.SyncData(), disk.Evict(name)); err != nil {
		return 0, 0, err
	}
	at = int64(h.Size()) - 2
	<-time.After(100 * time.Millisecond) // The broker does not recheck data that was in the page cache a moment ago.
	if f.Resident(at, 1) {
		return 0, 0, errors.New("it is in memory again")
	}
	return at, content[at], disk.FlipBit(name, at)
}
