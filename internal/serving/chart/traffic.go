package chart

import (
	"maps"
	"time"

	"holdfast/internal/protocol/kafka"
)

const (
	// TopicsMax limits the topics with traffic in a TrafficLog. Each takes about 800 bytes.
	TopicsMax = 12_000
	// periodMin is the shortest period from which a rate is computed.
	periodMin = 5 * time.Second
)

// Count is the traffic of a topic, or of some of its partitions, since the previous call of TrafficLog.Add.
type Count struct {
	Topic                        kafka.TopicID
	BytesIn, BytesOut, RecordsIn int64
}

// TrafficLog holds the traffic that one broker has served for each topic.
type TrafficLog struct {
	began, counted time.Time // The log covers the time from `began` to `counted`.
	topics         map[kafka.TopicID]*topicTraffic
	// admitsSince is the step after the last one in which the log had no room for a topic.
	admitsSince stepNumber
}

type topicTraffic struct {
	// since is the first step in which none of the topic's traffic was left out, and last the newest step in `ring`.
	since, last stepNumber
	ring        [Steps]counts
}

type counts struct{ bytesIn, bytesOut, recordsIn float32 }

// NewTrafficLog returns a log that begins to measure at `now`.
func NewTrafficLog(now time.Time) *TrafficLog { return &TrafficLog{began: now, counted: now} }

// Add records the traffic since the previous call, spread evenly over that time. Once in each step, it removes the
// topics that have been idle for the whole hour.
func (l *TrafficLog) Add(now time.Time, list []Count) {
	from, current := l.counted, stepAt(now)
	l.counted = now
	if current != stepAt(from) {
		maps.DeleteFunc(l.topics, func(_ kafka.TopicID, t *topicTraffic) bool { return t.last < oldestStep(now) })
	}
	for _, c := range list {
		t := l.entry(c.Topic, stepAt(from), current)
		if t == nil {
			continue
		}
		for s := max(t.last+1, oldestStep(now)); s <= current; s++ {
			t.ring[s.slot()] = counts{}
		}
		t.last = current
		for s := max(stepAt(from), oldestStep(now)); s <= current; s++ {
			share := float32(1)
			if now.After(from) {
				share = float32(overlap(s, from, now).Seconds() / now.Sub(from).Seconds())
			}
			x := &t.ring[s.slot()]
			x.bytesIn += share * float32(c.BytesIn)
			x.bytesOut += share * float32(c.BytesOut)
			x.recordsIn += share * float32(c.RecordsIn)
		}
	}
}

// entry returns the entry of a topic that had traffic in the steps from `first` to `current`. It returns nil if the
// topic is new and the log is full.
func (l *TrafficLog) entry(id kafka.TopicID, first, current stepNumber) *topicTraffic {
	switch t := l.topics[id]; {
	case t != nil:
		return t
	case len(l.topics) >= TopicsMax:
		l.admitsSince = current + 1
		return nil
	case l.topics == nil:
		l.topics = map[kafka.TopicID]*topicTraffic{}
	}
	l.topics[id] = &topicTraffic{since: l.admitsSince, last: first}
	return l.topics[id]
}

// overlap returns how much of a step lies between two times. The result is negative if nothing does.
func overlap(s stepNumber, from, to time.Time) time.Duration {
	return min(to.Sub(s.start()), Step) - max(from.Sub(s.start()), 0)
}

// Part returns the rates of a topic in each step up to `now`.
func (l *TrafficLog) Part(now time.Time, id kafka.TopicID) Part {
	t := l.topics[id]
	if t == nil {
		t = &topicTraffic{since: l.admitsSince}
	}
	part := newPart(now)
	part.IsFull, part.Traffic = t.since > oldestStep(now), make([]Point, Steps)
	for i := range part.Traffic {
		s := oldestStep(now) + stepNumber(i)
		period := overlap(s, l.began, l.counted)
		if period < periodMin {
			continue
		}
		p := &part.Traffic[i]
		p.IsComplete = s >= t.since
		if x, seconds := t.ring[s.slot()], period.Seconds(); s <= t.last {
			p.BytesIn, p.BytesOut, p.RecordsIn = float64(x.bytesIn)/seconds, float64(x.bytesOut)/seconds, float64(x.recordsIn)/seconds
		}
	}
	return part
}
