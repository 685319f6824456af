package streamstopology

import (
	"bytes"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

type sentTopology = wire.StreamsGroupHeartbeatRequestTopology

// topicInfos parses a list such as "a b:4", in which b has a fixed count.
func topicInfos(list string) (topics []wire.TopicInfo) {
	for _, field := range strings.Fields(list) {
		var topic wire.TopicInfo
		_, _ = fmt.Sscan(strings.Replace(field, ":", " ", 1), &topic.Topic, &topic.NumPartitions)
		topics = append(topics, topic)
	}
	return topics
}

// topologyOf builds one subtopology from each text of the form "sources | repartition sources | sinks | changelogs |
// copartition group | ...". Its id is its index.
func topologyOf(texts ...string) *sentTopology {
	t := &sentTopology{}
	for i, text := range texts {
		parts := strings.Split(text+"|||", "|")
		s := Subtopology{
			SubtopologyID: fmt.Sprint(i), SourceTopics: strings.Fields(parts[0]), RepartitionSourceTopics: topicInfos(parts[1]),
			RepartitionSinkTopics: strings.Fields(parts[2]), StateChangelogTopics: topicInfos(parts[3]),
		}
		for _, part := range parts[4:] {
			var g copartitionGroup
			for _, name := range strings.Fields(part) {
				if at := slices.Index(s.SourceTopics, name); at >= 0 {
					g.SourceTopics = append(g.SourceTopics, int16(at))
				} else {
					at = slices.Index(names(s.RepartitionSourceTopics), name)
					g.RepartitionSourceTopics = append(g.RepartitionSourceTopics, int16(at))
				}
			}
			if strings.TrimSpace(part) != "" {
				s.CopartitionGroups = append(s.CopartitionGroups, g)
			}
		}
		t.Subtopologies = append(t.Subtopologies, s)
	}
	return t
}

func mustParse(t testing.TB, sent *sentTopology) *Topology {
	t.Helper()
	topology, refusal := Parse(sent)
	if refusal != nil {
		t.Fatalf("refused: %v", refusal)
	}
	return topology
}

func example() *sentTopology {
	t := topologyOf("a b | | r q", "c d | q r:3 | | k l | c r | d q")
	t.Subtopologies[1].StateChangelogTopics[0].Configs = []wire.TopicInfoConfig{{Key: "x", Value: "1"}, {Key: "y", Value: "2"}}
	return t
}

func manyNames(n int) (list []string) {
	for i := range n {
		list = append(list, fmt.Sprint("t", i))
	}
	return list
}

func TestParse_Refusals(t *testing.T) {
	cases := map[string]func(t *sentTopology, s *Subtopology){ // by a part of the message
		"epoch is -1":            func(t *sentTopology, _ *Subtopology) { t.Epoch = -1 },
		`have the id "0"`:        func(_ *sentTopology, s *Subtopology) { s.SubtopologyID = "0" },
		"id of at most 255":      func(_ *sentTopology, s *Subtopology) { s.SubtopologyID = strings.Repeat("x", 256) },
		"and a source topic":     func(t *sentTopology, _ *Subtopology) { t.Subtopologies[0].SourceTopics = nil },
		"regular expression":     func(_ *sentTopology, s *Subtopology) { s.SourceTopicRegex = []string{"a.*"} },
		`"a/b" has a character`:  func(_ *sentTopology, s *Subtopology) { s.SourceTopics[0] = "a/b" },
		"needs a name":           func(_ *sentTopology, s *Subtopology) { s.RepartitionSinkTopics = []string{""} },
		"use __consumer_offsets": func(_ *sentTopology, s *Subtopology) { s.StateChangelogTopics[0].Topic = kafka.OffsetsTopic },
		"for the metadata log":   func(_ *sentTopology, s *Subtopology) { s.RepartitionSourceTopics[1].Topic = kafka.MetadataTopic },
		"changelog k asks for 3": func(_ *sentTopology, s *Subtopology) { s.StateChangelogTopics[0].NumPartitions = 3 },
		"q asks for -1":          func(_ *sentTopology, s *Subtopology) { s.RepartitionSourceTopics[0].NumPartitions = -1 },
		"k is listed twice":      func(_ *sentTopology, s *Subtopology) { s.StateChangelogTopics[1].Topic = "k" },
		`setting "x" twice`:      func(_ *sentTopology, s *Subtopology) { s.StateChangelogTopics[0].Configs[1].Key = "x" },
		"group 0 has an index":   func(_ *sentTopology, s *Subtopology) { s.CopartitionGroups[0].SourceTopics[0] = 2 },
		"group 1 has an index":   func(_ *sentTopology, s *Subtopology) { s.CopartitionGroups[1].RepartitionSourceTopics[0] = -1 },
		"refers to no topic":     func(_ *sentTopology, s *Subtopology) { s.CopartitionGroups[0].SourceTopicRegex = []int16{0} },
		"at most 10000":          func(_ *sentTopology, s *Subtopology) { s.SourceTopics = manyNames(MaxTopics) },
		"at most 131072":         func(_ *sentTopology, s *Subtopology) { s.SourceTopics = manyNames(3 * MaxTopics) },
		"topics q, because":      func(t *sentTopology, _ *Subtopology) { t.Subtopologies[0].RepartitionSinkTopics = nil },
		"topics x, y, because":   func(t *sentTopology, _ *Subtopology) { *t = *topologyOf("a", "| x | y", "| y | x") },
	}
	for text, change := range cases {
		sent, want := example(), kafka.ErrStreamsInvalidTopology
		change(sent, &sent.Subtopologies[1])
		if text == "regular expression" {
			want = kafka.ErrInvalidRequest
		}
		if got, refusal := Parse(sent); got != nil || refusal == nil || refusal.Code != want || !strings.Contains(refusal.Why, text) {
			t.Errorf("refusal = %#v, want %v with %q", refusal, want, text)
		}
	}
	if _, refusal := Parse(nil); refusal == nil || refusal.Code != kafka.ErrInvalidRequest {
		t.Errorf("refusal without a topology = %#v, want INVALID_REQUEST", refusal)
	}
}

func TestEqual_IgnoresOrderAndRepetition(t *testing.T) {
	sent := topologyOf("b a b | | q r", "d c | r:3 q | | l k | q d | r c c | d q")
	sent.Subtopologies[1].StateChangelogTopics[1].Configs = []wire.TopicInfoConfig{{Key: "y", Value: "2"}, {Key: "x", Value: "1"}}
	slices.Reverse(sent.Subtopologies)
	before := encode(sent)
	got, want := mustParse(t, sent), mustParse(t, example())
	if !got.Equal(want) || !reflect.DeepEqual(got.Subtopologies, want.Subtopologies) || got.Weight() != want.Weight() {
		t.Errorf("topology = %+v, want %+v", got, want)
	}
	if !bytes.Equal(encode(sent), before) {
		t.Error("Parse has changed the request")
	}
	if names := strings.Fields("a b c d k l q r"); !slices.Equal(got.Topics(), names) {
		t.Errorf("topics = %v, want %v", got.Topics(), names)
	}
}

func TestEqual_SeesEveryDifference(t *testing.T) {
	original := mustParse(t, example())
	for name, change := range map[string]func(t *sentTopology, s *Subtopology){
		"epoch":       func(t *sentTopology, _ *Subtopology) { t.Epoch++ },
		"id":          func(_ *sentTopology, s *Subtopology) { s.SubtopologyID = "2" },
		"setting":     func(_ *sentTopology, s *Subtopology) { s.StateChangelogTopics[0].Configs[0].Value = "" },
		"replication": func(_ *sentTopology, s *Subtopology) { s.StateChangelogTopics[0].ReplicationFactor = 3 },
		"copartition": func(_ *sentTopology, s *Subtopology) { slices.Reverse(s.SourceTopics) },
	} {
		sent := example()
		change(sent, &sent.Subtopologies[1])
		if mustParse(t, sent).Equal(original) {
			t.Errorf("a topology with another %s is equal", name)
		}
	}
	if original.Equal(nil) || (*Topology)(nil).Equal(original) {
		t.Error("a topology equals nil")
	}
}

func TestWeight_CoversTheHeap(t *testing.T) {
	var chain, sources, groups []string
	for i := range 1000 {
		chain = append(chain, fmt.Sprintf("| application-%d:2 | application-%d | application-store-%d-changelog", i, i+1, i))
		sources = append(sources, "a b c d e f g h")
		groups = append(groups, fmt.Sprintf("t%d t%d", i, i/2))
	}
	wide := strings.Join(manyNames(9000), " ")
	for i, texts := range [][]string{chain, sources, {wide}, {"a|||" + wide}, {wide + "||||" + strings.Join(groups, "|")}} {
		sent := topologyOf(texts...)
		kept := make([]any, 0, 40)
		before := liveHeap()
		for range 20 {
			topology := mustParse(t, sent)
			kept = append(kept, topology, Resolve(topology, func(string) (int32, bool) { return 2, true }))
		}
		used, weight := (liveHeap()-before)/20, kept[0].(*Topology).Weight()
		runtime.KeepAlive(sent)
		runtime.KeepAlive(kept)
		if weight < used || weight > 3*used {
			t.Errorf("case %d: weight = %d, want one to three times the %d bytes in use", i, weight, used)
		}
	}
}

func liveHeap() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestDecode_RefusesEveryPrefix(t *testing.T) {
	stored := mustParse(t, example()).Append(nil)
	for n := range stored {
		if _, err := Decode(stored[:n]); err == nil {
			t.Errorf("the first %d of %d bytes are accepted", n, len(stored))
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(encode(example()))
	for _, c := range resolveCases {
		f.Add(encode(topologyOf(c.topology...)))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		topology, err := Decode(b)
		if err != nil {
			return
		}
		again, err := Decode(topology.Append(nil))
		if err != nil || !again.Equal(topology) || !slices.Equal(again.Topics(), topology.Topics()) {
			t.Fatalf("stored and decoded again = %+v, %v, want %+v", again, err, topology)
		}
		existing := cluster{}
		for _, s := range topology.Subtopologies {
			for _, name := range s.SourceTopics {
				existing[name] = 1 + int32(name[0]%3)
			}
		}
		checkCreation(t, topology, existing)
	})
}
