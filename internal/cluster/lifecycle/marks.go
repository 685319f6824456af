package lifecycle

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"holdfast/internal/protocol/kafka"
)

const (
	// marksEvery is how often leaders are asked for high watermarks that are wanted here.
	marksEvery = 5 * time.Second
	// marksWanted is how long one is asked for after somebody wanted it: longer than
	// most pauses between two scrapes.
	marksWanted = 2 * time.Minute
	// marksMax bounds how many are asked for.
	marksMax = 20_000
)

// marks are high watermarks of partitions that have no replica here. A group's
// coordinator needs them to tell its lag, and need not hold what the group reads.
type marks struct {
	mu     sync.Mutex
	wanted map[kafka.TopicIDPartition]time.Time // when somebody wanted it last
	known  map[kafka.TopicIDPartition]kafka.Offset
}

// HighWatermark is that of a partition which has no replica here, a few seconds old. It
// never waits: NoOffset until its leader was asked, which this call brings about.
func (l *Lifecycle) HighWatermark(id kafka.TopicIDPartition) kafka.Offset {
	now := l.o.Env.Clock.Now()
	l.marks.mu.Lock()
	defer l.marks.mu.Unlock()
	if _, again := l.marks.wanted[id]; again || len(l.marks.wanted) < marksMax {
		l.marks.wanted[id] = now
	}
	if mark, ok := l.marks.known[id]; ok {
		return mark
	}
	return kafka.NoOffset
}

// HighWatermarks asks the leaders of the partitions for their high watermarks, and waits for the responses. The result
// lacks a partition that has no leader, or whose leader did not answer.
func (l *Lifecycle) HighWatermarks(ctx context.Context, ids []kafka.TopicIDPartition) map[kafka.TopicIDPartition]kafka.Offset {
	known := make(map[kafka.TopicIDPartition]kafka.Offset, len(ids))
	for some := range slices.Chunk(ids, marksMax) {
		for _, r := range l.askAll(ctx, l.leadersOf(some)) {
			known[kafka.TopicIDPartition{TopicID: r.TopicID, Partition: r.Partition}] = r.HighWatermark
		}
	}
	return known
}

// runMarks asks the leaders of the partitions that are wanted, side by side.
func (l *Lifecycle) runMarks(ctx context.Context) {
	for l.pause(ctx, marksEvery, nil) {
		known := l.HighWatermarks(ctx, l.wantedMarks())
		l.marks.mu.Lock()
		l.marks.known = known
		l.marks.mu.Unlock()
	}
}

func (l *Lifecycle) wantedMarks() []kafka.TopicIDPartition {
	now := l.o.Env.Clock.Now()
	l.marks.mu.Lock()
	defer l.marks.mu.Unlock()
	maps.DeleteFunc(l.marks.wanted, func(_ kafka.TopicIDPartition, at time.Time) bool { return now.Sub(at) > marksWanted })
	ids := make([]kafka.TopicIDPartition, 0, len(l.marks.wanted))
	for id := range l.marks.wanted {
		ids = append(ids, id)
	}
	return ids
}

// leadersOf sorts partitions by the broker to ask.
func (l *Lifecycle) leadersOf(ids []kafka.TopicIDPartition) questions {
	image, ask := l.o.Quorum.Image(), questions{}
	for _, id := range ids {
		if p, ok := image.Partition(id); ok && p.Leader != kafka.NoBroker {
			ask.add(p.Leader, id)
		}
	}
	return ask
}
