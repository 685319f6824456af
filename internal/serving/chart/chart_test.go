package chart

import (
	"encoding/binary"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
)

var start = time.Unix(1_800_000_000, 0) // This is the start of a step.

func minute(n int) time.Time { return start.Add(time.Duration(n) * Step) }

func topicID(n int) (id kafka.TopicID) {
	binary.BigEndian.PutUint32(id[:], uint32(n)+1)
	return id
}

// tail formats the last points of a report. An incomplete point has a question mark.
func tail(r Report, n int) string {
	var list []string
	for _, p := range r.Points[len(r.Points)-n:] {
		list = append(list, fmt.Sprintf("%.0f%s", p.BytesIn+p.Lag, map[bool]string{false: "?"}[p.IsComplete]))
	}
	return strings.Join(list, " ")
}

// steady returns the log of a broker that received `perSecond` bytes of topic 0. Its samples do not divide a step.
func steady(from, to time.Time, perSecond int64) *TrafficLog {
	l := NewTrafficLog(from)
	for at := from; at.Before(to); {
		seconds := min(7, int64(to.Sub(at).Seconds()))
		at = at.Add(time.Duration(seconds) * time.Second)
		l.Add(at, []Count{{Topic: topicID(0), BytesIn: seconds * perSecond}})
	}
	return l
}

func TestTraffic_IsCompleteOnlyWhereEveryReplicaHasMeasured(t *testing.T) {
	now, wrong := minute(200).Add(20*time.Second), 3*time.Hour+10*time.Second
	part := func(from time.Time, rate int64) Part { return steady(from, now, rate).Part(now, topicID(0)) }
	old := part(start, 100)
	for name, c := range map[string]struct {
		parts map[kafka.BrokerID]Part
		want  string
	}{
		"both have run":    {map[kafka.BrokerID]Part{1: old, 2: part(start, 10)}, "110 110 110 110"},
		"one restarted":    {map[kafka.BrokerID]Part{1: old, 2: part(minute(199).Add(30*time.Second), 10)}, "100? 100? 110 110"},
		"one is silent":    {map[kafka.BrokerID]Part{1: old}, "100? 100? 100? 100?"},
		"a former replica": {map[kafka.BrokerID]Part{1: old, 2: part(start, 0), 3: part(minute(199), 1)}, "100 100 101 101"},
		"a wrong clock": {map[kafka.BrokerID]Part{1: old,
			2: steady(start.Add(wrong), now.Add(wrong), 10).Part(now.Add(wrong), topicID(0))}, "110 110 110 110"},
	} {
		r := MergeTraffic(now, c.parts, []kafka.BrokerID{1, 2})
		if got := tail(r, 4); got != c.want || now.Unix()-r.Points[0].Time < 3600 {
			t.Errorf("%s: got %s since %d, want %s", name, got, r.Points[0].Time, c.want)
		}
	}
}

func TestTraffic_AnIdleTopicIsZero_AndIsForgotten(t *testing.T) {
	l := steady(start, minute(70), 100)
	report := func(now time.Time) Report {
		return MergeTraffic(now, map[kafka.BrokerID]Part{1: l.Part(now, topicID(0))}, []kafka.BrokerID{1})
	}
	l.Add(minute(72), nil)
	if got := tail(report(minute(72)), 3); got != "100 0 0" {
		t.Errorf("after the traffic: %s", got)
	}
	l.Add(minute(73), []Count{{Topic: topicID(0), BytesIn: 60}})
	if got := tail(report(minute(73)), 4); got != "100 0 0 1" {
		t.Errorf("after a pause: %s", got)
	}
	if l.Add(minute(73+Steps), nil); len(l.topics) != 0 {
		t.Errorf("%d idle topics are kept", len(l.topics))
	}
}

func TestTraffic_ATopicBeyondTheLimitHasAGap(t *testing.T) {
	l, counts := NewTrafficLog(start), make([]Count, TopicsMax+1)
	for i := range counts {
		counts[i] = Count{Topic: topicID(i), BytesIn: 60}
	}
	l.Add(minute(1), counts)
	for topic, want := range map[int]string{0: "1", TopicsMax: "0?"} {
		r := MergeTraffic(minute(1), map[kafka.BrokerID]Part{1: l.Part(minute(1), topicID(topic))}, []kafka.BrokerID{1})
		if got := tail(r, 1); got != want || r.IsFull != (topic == TopicsMax) {
			t.Errorf("topic %d: got %s, want %s; full: %t", topic, got, want, r.IsFull)
		}
	}
}

func sample(l *LagLog, step int, lags ...int64) {
	byTopic := map[kafka.TopicID]int64{}
	for i, lag := range lags {
		byTopic[topicID(i)] = lag
	}
	if len(lags) > 0 {
		l.Set(minute(step), "g", byTopic)
	}
	l.EndSample(minute(step))
}

func everyTopic(kafka.TopicID) bool { return true }

func TestLag_FollowsTheCoordinator_AndOmitsHiddenTopics(t *testing.T) {
	var first, second LagLog
	sample(&first, 0, 5, 100)
	first.Repeat(minute(1))
	sample(&first, 3, 6, Unknown) // The broker was paused in step 2.
	sample(&first, 4)
	sample(&second, 4, 7, 200)
	sample(&second, 5, 8)
	parts := map[kafka.BrokerID]Part{1: first.Part(minute(5), "g"), 2: second.Part(minute(5), "g")}
	if got := tail(MergeLag(minute(5), parts, everyTopic), 7); got != "0? 105 105 0? 0? 207 8" {
		t.Errorf("all topics: %s", got)
	}
	if got := tail(MergeLag(minute(5), parts, func(id kafka.TopicID) bool { return id == topicID(0) }), 7); got != "0? 5 5 0? 6 7 8" {
		t.Errorf("one topic: %s", got)
	}
}

func TestLag_AnIdleGroupKeepsOneValue_AndAGoneGroupNone(t *testing.T) {
	var idle, gone LagLog
	for step := range 10 {
		sample(&idle, step, int64(step))
		sample(&gone, step, int64(step))
	}
	sample(&gone, 10)
	for step := 10; step <= 10+Steps; step++ {
		idle.Repeat(minute(step))
		gone.Repeat(minute(step))
	}
	if changes := idle.groups[keyOf("g")].topics[0].changes; cap(changes) != 1 || changes[0].lag != 9 {
		t.Errorf("an idle group keeps %v", changes)
	}
	if len(gone.groups) != 0 || gone.pairs != 0 {
		t.Errorf("%d groups with %d topics are left", len(gone.groups), gone.pairs)
	}
}

func TestLag_AGroupThatOutgrowsTheLimitIsUnknown(t *testing.T) {
	var l LagLog
	sample(&l, 0, 1)
	sample(&l, 1, make([]int64, PairsMax+1)...)
	r := MergeLag(minute(1).Add(Step/2), map[kafka.BrokerID]Part{1: l.Part(minute(1).Add(Step/2), "g")}, everyTopic)
	if got := tail(r, 2); got != "1 0?" || !r.IsFull || l.pairs != 1 {
		t.Errorf("got %s with %d pairs; full: %t", got, l.pairs, r.IsFull)
	}
}

// The garbage collector may double the heap, so 16 MiB keep the charts within 32 MiB of a broker's memory.
func TestMemory_FullLogsTakeAtMost16MiB(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	counts := make([]Count, TopicsMax+100)
	for i := range counts {
		counts[i] = Count{Topic: topicID(i), BytesIn: 1}
	}
	before, traffic, lag := heap(), NewTrafficLog(start), new(LagLog)
	traffic.Add(minute(1), counts) // A topic's entry has its full size from the start.
	ofTraffic := heap() - before
	const scale = 20 // Filling the whole log of lags would take seconds.
	for step := range Steps + 5 {
		for g := range PairsMax / scale {
			lag.Set(minute(step), fmt.Sprint("group-", g), map[kafka.TopicID]int64{topicID(g): int64(step)})
		}
		lag.EndSample(minute(step))
	}
	ofLag := (heap() - before - ofTraffic) * scale
	t.Logf("%d topics take %d KiB, and %d groups %d KiB", len(traffic.topics), ofTraffic>>10, len(lag.groups)*scale, ofLag>>10)
	if runtime.KeepAlive(counts); ofTraffic+ofLag > 16<<20 {
		t.Errorf("the logs take %d bytes", ofTraffic+ofLag)
	}
}

func FuzzParseQuery(f *testing.F) {
	for _, seed := range []string{"topic=a", "group=", "group=a%26topic%3Db", "topic=a&group=b", "topic=%", ""} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		parsed, _ := ParseQuery(text)
		for _, q := range []Query{parsed, {Name: text}, {IsGroup: true, Name: text}} {
			if again, ok := ParseQuery(q.Encode()); !ok || again != q {
				t.Errorf("%+v is read as %+v", q, again)
			}
		}
	})
}
