package chart

import (
	"maps"
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
)

const (
	// PartitionsMax limits the partitions of an EndLog.
	PartitionsMax = 20_000
	// endsKept limits the samples of one partition.
	endsKept = 10
	// endsExpiry is how long a partition may be missing from the samples before it is forgotten.
	endsExpiry = 10 * time.Minute
)

// EndLog keeps a few earlier high watermarks of each consumed partition. They tell when a record arrived, which its
// timestamp does not: producers may set any event time. The zero value is empty.
type EndLog struct {
	partitions map[kafka.TopicIDPartition][]EndSample // oldest first
}

// EndSample is the high watermark of a partition at one time.
type EndSample struct {
	At  kafka.Timestamp
	End kafka.Offset
}

// Add records one sample of the high watermarks.
func (l *EndLog) Add(now time.Time, ends map[kafka.TopicIDPartition]kafka.Offset) {
	if l.partitions == nil {
		l.partitions = map[kafka.TopicIDPartition][]EndSample{}
	}
	at := kafka.Timestamp(now.UnixMilli())
	maps.DeleteFunc(l.partitions, func(p kafka.TopicIDPartition, list []EndSample) bool {
		_, isSampled := ends[p]
		return !isSampled && int64(at-list[len(list)-1].At) > endsExpiry.Milliseconds()
	})
	for p, end := range ends {
		if list, known := l.partitions[p]; known || len(l.partitions) < PartitionsMax {
			l.partitions[p] = withSample(list, EndSample{at, end})
		}
	}
}

// withSample appends a sample. A full list loses the sample whose neighbours are closest in proportion to their age,
// so that recent minutes stay exact, and earlier hours are still covered.
func withSample(list []EndSample, s EndSample) []EndSample {
	n := len(list)
	switch {
	case n == 0 || s.End < list[n-1].End: // After a truncation, the earlier samples are about other records.
		return append(make([]EndSample, 0, endsKept), s)
	case n > 1 && list[n-2].End == s.End: // Only the first and the last time of a value matter.
		list = list[:n-1]
	case n == endsKept:
		gap := func(i int) float64 { return float64(list[i+1].At-list[i-1].At) / float64(s.At-list[i-1].At) }
		closest := 1
		for i := 2; i < n-1; i++ {
			if gap(i) < gap(closest) {
				closest = i
			}
		}
		list = slices.Delete(list, closest, closest+1)
	}
	return append(list, s)
}

// Since returns the samples that say when the records from `offset` on arrived: those that contain the offset, and the
// last one before. The result is valid until the next call of Add.
func (l *EndLog) Since(p kafka.TopicIDPartition, offset kafka.Offset) []EndSample {
	list := l.partitions[p]
	for len(list) > 1 && list[1].End <= offset {
		list = list[1:]
	}
	return list
}
