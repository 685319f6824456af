package producer_test

import (
	"bytes"
	"os"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/producer"
)

// sampleWithChecksums is a window of version 3. It is kept to be read by later versions, and is never written again.
const sampleWithChecksums = "testdata/version3.window"

func summed(h record.Header, crc uint32) record.Header {
	h.CRC = crc
	return h
}

// acknowledgesByChecksum reports whether the batch is acknowledged as a retry when its original's records are gone.
func acknowledgesByChecksum(table *producer.Table, h record.Header) bool {
	original, _ := table.Check(h)
	b := producer.Batch{Header: h, Comparison: producer.Comparison{Base: original.Base, Match: producer.NotInLog}}
	return producer.Decide(&producer.Partition{IsLeader: true, Table: table}, &b).Action == producer.AcknowledgeRetry
}

// The sample has a whole and a compacted batch of producer 1, and an open transaction of producer 2.
func TestWindow_Version3IsRead(t *testing.T) {
	window, err := os.ReadFile(sampleWithChecksums)
	if err != nil {
		t.Fatal(err)
	}
	table := load(string(window))
	if !acknowledgesByChecksum(table, summed(data(1, 0, 0, 2), 0xc0ffee)) || acknowledgesByChecksum(table, summed(data(1, 0, 0, 2), 1)) {
		t.Error("the checksum of the first batch is not 0xc0ffee")
	}
	if acknowledgesByChecksum(table, data(1, 0, 2, 3)) {
		t.Error("an unknown checksum confirms a retry")
	}
	if first, isOpen := table.FirstOpenTxn(); !isOpen || first != 5 {
		t.Errorf("the open transaction begins at %d, want 5", first)
	}
	if !bytes.Equal(table.EncodeWindow(), window) {
		t.Error("the table is encoded differently")
	}
}

// olderWindows have two batches of producer 1, and no checksums. Version 2 also has an open transaction at offset 5.
var olderWindows = []string{"testdata/version1.window", "testdata/version2.window"}

func TestWindow_OlderVersionsAreRead(t *testing.T) {
	want := producer.New()
	add(want, data(1, 0, 0, 2), 0)
	add(want, data(1, 0, 2, 3), 0)
	for _, name := range olderWindows {
		window, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		want.ForgetChecksums(func(_, _ kafka.Offset) bool { return true })
		if !bytes.Equal(load(string(window)).EncodeWindow(), want.EncodeWindow()) {
			t.Errorf("%s is read as another table", name)
		}
		add(want, inTxn(data(2, 0, 0, 1)), 0)
	}
}

func TestAdoptChecksums_OnlyFromTheSameBatch(t *testing.T) {
	sent := summed(data(1, 3, 0, 2), 0xc0ffee)
	for name, c := range map[string]struct {
		epoch  kafka.ProducerEpoch
		offset kafka.Offset
		want   bool
	}{"the same batch": {3, 0, true}, "another epoch": {2, 0, false}, "another offset": {3, 1, false}} {
		source, table := producer.NewAt(c.offset), producer.New()
		add(source, summed(data(1, c.epoch, 0, 2), sent.CRC), 0)
		compacted := sent
		compacted.Count = 1
		add(table, compacted, 0)
		table.AdoptChecksums(source.Checksums(0, source.End()))
		if got := acknowledgesByChecksum(table, sent); got != c.want || table.LacksChecksums() == c.want {
			t.Errorf("%s: acknowledged %t", name, got)
		}
	}
}

// The two tables have alternate batches of one producer, and both have the last one.
func TestMergeChecksums_KeepsTheLastFiveOfBoth(t *testing.T) {
	const batches = 7
	whole, halves := producer.New(), [2]*producer.Table{producer.New(), producer.New()}
	for i := range batches {
		h := summed(data(1, 0, kafka.Sequence(i), 1), uint32(100+i))
		h.BaseOffset = kafka.Offset(i)
		whole.Apply(h, 0)
		halves[i%2].Apply(h, 0)
		if i == batches-1 {
			halves[1].Apply(h, 0)
		}
	}
	merged := producer.MergeChecksums(halves[0].Checksums(0, batches), halves[1].Checksums(0, batches))
	if got, want := merged.EncodeWindow(), whole.Checksums(0, batches).EncodeWindow(); !bytes.Equal(got, want) {
		t.Errorf("merged checksums = %x, want %x", got, want)
	}
}
