package chart

import (
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
)

func TestEndLog_BoundsTheArrivalOfEveryRecord(t *testing.T) {
	var l EndLog
	p, minutes := kafka.TopicIDPartition{Partition: 1}, 600
	for minute := range minutes + 1 { // The record at offset n arrives in minute n.
		l.Add(time.Unix(int64(60*minute), 0), map[kafka.TopicIDPartition]kafka.Offset{p: kafka.Offset(minute)})
	}
	for offset := range minutes {
		list := l.Since(p, kafka.Offset(offset))
		if len(list) < 2 || len(list) > endsKept || int(list[0].End) > offset || int(list[1].End) <= offset {
			t.Fatalf("offset %d: %v", offset, list)
		}
		if waited, known := minutes-offset-1, minutes-int(list[1].At/60_000); known < waited/5 {
			t.Errorf("offset %d has waited for %d minutes, and the samples show only %d", offset, waited, known)
		}
	}
	l.Add(time.Unix(int64(60*minutes+60), 0), map[kafka.TopicIDPartition]kafka.Offset{p: 7})
	if list := l.Since(p, 0); len(list) != 1 {
		t.Errorf("after a truncation: %v", list)
	}
}

func TestEndLog_IsBoundedAndForgets(t *testing.T) {
	var l EndLog
	ends := map[kafka.TopicIDPartition]kafka.Offset{}
	for i := range PartitionsMax + 1 {
		ends[kafka.TopicIDPartition{Partition: kafka.PartitionIndex(i)}] = 1
	}
	if l.Add(time.Unix(0, 0), ends); len(l.partitions) != PartitionsMax {
		t.Errorf("%d partitions are kept", len(l.partitions))
	}
	if l.Add(time.Unix(0, 0).Add(endsExpiry+Step), nil); len(l.partitions) != 0 {
		t.Errorf("%d partitions that nobody consumes are kept", len(l.partitions))
	}
}
