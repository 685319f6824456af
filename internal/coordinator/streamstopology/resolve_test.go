package streamstopology

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/protocol/wire"
)

// cluster has the partition count of each topic that exists.
type cluster map[string]int32

func clusterOf(list string) cluster {
	c := cluster{}
	for _, topic := range topicInfos(list) {
		c[topic.Topic] = topic.NumPartitions
	}
	return c
}

func (c cluster) count(topic string) (int32, bool) { return c[topic], c[topic] > 0 }

// outcome formats the tasks of a ready topology, the topics to create, or the status with its text.
func outcome(r *Resolution) string {
	var list []string
	for _, s := range r.Subtopologies {
		list = append(list, fmt.Sprint(s.Tasks))
	}
	for _, topic := range r.Create {
		list = append(list, fmt.Sprint(topic.Topic, ":", topic.NumPartitions))
	}
	switch r.Status {
	case Ready:
		return "tasks " + strings.Join(list, " ") + "."
	case MissingInternalTopics:
		return "create " + strings.Join(list, " ") + "."
	}
	return fmt.Sprint("status ", r.Status, ": ", r.Detail)
}

var (
	wordCount      = []string{"in | | r", "| r | | k"}
	foreignKeyJoin = []string{
		"left | response | request out | k | left response", "right | request | response | l | right request", "| out",
	}
)

var resolveCases = []struct {
	name     string
	topology []string
	existing string
	want     string // a prefix of the outcome
}{
	{"no subtopologies", nil, "", "tasks ."},
	{"largest input", []string{"a b"}, "a:2 b:5", "tasks 5."},
	{"missing sources", []string{"a b c d", "a e f g h"}, "b:1", "status 1: the source topics a, c, d, e, f and 2 more do not"},
	{"missing source before a mismatch", []string{"a b c | | | | a b"}, "a:1 b:2", "status 1: the source topics c do"},
	{"new application", wordCount, "in:4", "create k:4 r:4."},
	{"partly created", wordCount, "in:4 r:4", "create k:4."},
	{"running", wordCount, "in:4 r:4 k:4", "tasks 4 4."},
	{"source has grown", wordCount, "in:8 r:4 k:4", "status 2: the internal topic r has 4 partitions, and the topology needs 8"},
	{"repartition topic too large", wordCount, "in:4 r:5", "status 2: the internal topic r has 5"},
	{"wrong changelog", wordCount, "in:4 k:3", "status 2: the internal topic k has 3"},
	{"fixed count", []string{"in | | r", "| r:7 | q", "| q | | k"}, "in:9", "create k:7 q:7 r:7."},
	{"wrong fixed count", []string{"in | | r", "| r:7"}, "in:4 r:4", "status 2: the internal topic r has 4"},
	{"fixed topic without a writer", []string{"| r:2"}, "", "create r:2."},
	{"sink without a reader", []string{"in | | r"}, "in:2", "tasks 2."},
	{"two writers", []string{"a | | r", "b | | r", "| r"}, "a:2 b:6", "create r:6."},
	{"two writers, created by Kafka", []string{"a | | r", "b | | r", "| r | | k"}, "a:2 b:6 r:2", "create k:2."},
	{"readers before writers", []string{"| q | | k", "b | r | q", "a | | r"}, "a:6 b:2", "create k:6 q:6 r:6."},
	{"cycle with a fixed count", []string{"| x:3 | y", "| y | x"}, "", "create x:3 y:3."},
	{"cycle with a source", []string{"a | x | x"}, "a:3", "create x:3."},
	{"foreign-key join", foreignKeyJoin, "left:2 right:5", "create k:2 l:5 out:5 request:5 response:2."},
	{"foreign-key join, created by Kafka", foreignKeyJoin, "left:2 right:5 k:2 l:5 out:2 request:5 response:2", "tasks 2 5 2."},
	{"self-join", []string{"a | | | k | a"}, "a:3", "create k:3."},
	{"source as changelog", []string{"a | | | a"}, "a:3", "tasks 3."},
	{"changelog source too small", []string{"a b | | | a"}, "a:3 b:4", "status 2: a has 3 partitions, but is the changelog of 4"},
	{"changelog is a smaller repartition topic", []string{"a | r:2 | | r"}, "a:3", "status 2: r has 2 partitions, but"},
	{"unequal sources", []string{"a b | | | | a b"}, "a:2 b:3", "status 2: a has 2 partitions and b has 3"},
	{"adapts to a source", []string{"a | | r", "b | r | | k | b r"}, "a:8 b:3", "create k:3 r:3."},
	{"adapts to a fixed topic", []string{"a | | q r", "| q:2 r | | | q r"}, "a:8", "create q:2 r:2."},
	{"adapts to the largest", []string{"a | | q", "b | | r", "| q r | | | q r"}, "a:2 b:3", "create q:3 r:3."},
	{"copartitioned topics outlast growth", []string{"a | | q r", "| q r | | | q r"}, "a:8 q:4 r:4", "tasks 8 4."},
	{"fixed topic against a source", []string{"a | r:2 | | | a r"}, "a:3", "status 2: a has 3 partitions and r has 2"},
	{"unequal fixed topics", []string{"| q:1 r:2 | | | q r"}, "", "status 2: q has 1 partitions and r has 2"},
	{"overlapping groups", []string{"a b | r | r | | a r | b r"}, "a:2 b:3", "status 2: a has 2 partitions and r has 3"},
	{"too many tasks", []string{"| q:2147483647", "| r:2147483647"}, "", "status 2: the topology has 4294967294 tasks"},
}

func TestResolve(t *testing.T) {
	for _, c := range resolveCases {
		t.Run(c.name, func(t *testing.T) {
			topology := mustParse(t, topologyOf(c.topology...))
			if got := outcome(Resolve(topology, clusterOf(c.existing).count)); !strings.HasPrefix(got, c.want) {
				t.Errorf("outcome = %q, want %q", got, c.want)
			}
			checkCreation(t, topology, clusterOf(c.existing))
		})
	}
}

// checkCreation creates the missing topics one at a time. The rest must stay as planned, and the end must be ready.
func checkCreation(t *testing.T, topology *Topology, existing cluster) {
	t.Helper()
	existing = maps.Clone(existing)
	order := rand.New(rand.NewPCG(1, 2))
	for r := Resolve(topology, existing.count); r.Status == MissingInternalTopics; {
		i := order.IntN(len(r.Create))
		existing[r.Create[i].Topic] = r.Create[i].NumPartitions
		rest := slices.Delete(r.Create, i, i+1)
		r = Resolve(topology, existing.count)
		if len(rest) == 0 && r.Status != Ready || len(rest) > 0 && !reflect.DeepEqual(r.Create, rest) {
			t.Fatalf("with the topics %v, the outcome is %q, want to create %v\n%+v", existing, outcome(r), rest, topology.Subtopologies)
		}
	}
}

// In these topologies, as in those of Kafka Streams, each topic has one reader and at most one copartition group.
func TestResolve_RandomTopologies(t *testing.T) {
	resolved := 0
	for seed := range uint64(3000) {
		r := rand.New(rand.NewPCG(seed, 3))
		n, existing := 1+r.IntN(5), cluster{}
		var texts []string
		for i := range n {
			source, fixed := strings.Repeat(fmt.Sprint("s", i), r.IntN(2)), r.IntN(6)/5*(1+r.IntN(4))
			existing[source] = 1 + r.Int32N(4)
			group := []string{"", fmt.Sprint(source, " q", i), fmt.Sprintf("q%d r%d", i, i)}[r.IntN(3)]
			texts = append(texts, fmt.Sprintf("%s | q%d r%d:%d | q%d r%d q%d | k%d | %s",
				source, i, i, fixed, (i+1)%n, i, r.IntN(n), i, group))
		}
		if topology, refusal := Parse(topologyOf(texts...)); refusal == nil {
			checkCreation(t, topology, existing)
			resolved++
		}
	}
	if resolved < 2000 {
		t.Errorf("only %d of 3000 topologies are valid", resolved)
	}
}

func TestResolve_ReportsTasksAndSettings(t *testing.T) {
	sent := topologyOf("in | | b", "c a | b | | k")
	changelog := &sent.Subtopologies[1].StateChangelogTopics[0]
	changelog.ReplicationFactor, changelog.Configs = 2, []wire.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}
	topology := mustParse(t, sent)
	missing := Resolve(topology, clusterOf("in:4 a:1 c:2").count)
	create := []wire.TopicInfo{
		{Topic: "b", NumPartitions: 4, ReplicationFactor: -1},
		{Topic: "k", NumPartitions: 4, ReplicationFactor: 2, Configs: changelog.Configs},
	}
	if fmt.Sprint(missing.Create) != fmt.Sprint(create) {
		t.Errorf("topics to create = %v, want %v", missing.Create, create)
	}
	ready := Resolve(topology, clusterOf("in:4 a:1 c:2 b:4 k:4").count)
	want := []Resolved{{"0", 4, false}, {"1", 4, true}}
	if !reflect.DeepEqual(ready.Subtopologies, want) {
		t.Errorf("subtopologies = %v, want %v", ready.Subtopologies, want)
	}
	for _, c := range []struct {
		r    *Resolution
		want string
	}{
		{ready, "{1 [a c] [] [{k [{cleanup.policy compact}] 4 2}] [{b [] 4 0}]}"},
		{missing, "{1 [a c] [] [{k [{cleanup.policy compact}] 0 2}] [{b [] 0 0}]}"},
		{nil, "{1 [a c] [] [{k [{cleanup.policy compact}] 0 2}] [{b [] 0 0}]}"},
	} {
		if got := fmt.Sprint(topology.Describe(c.r).Subtopologies[1]); got != c.want {
			t.Errorf("description = %s, want %s", got, c.want)
		}
	}
}

// Each subtopology of the chain comes before its writer, which is the worst order for repeated passes.
func BenchmarkResolve(b *testing.B) {
	texts := []string{"in | | r3000"}
	for i := 1; i <= 3000; i++ {
		texts = append(texts, fmt.Sprintf("| r%d | r%d", i, i-1))
	}
	topology, existing := mustParse(b, topologyOf(texts...)), clusterOf("in:4")
	for b.Loop() {
		Resolve(topology, existing.count)
	}
}
