package cutover

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

func TestCheck_NamesDefaultsSuperUsersAndTheRegistry(t *testing.T) {
	r := Report{Link: "old"}
	r.checkDefaults(map[string]string{"auto.create.topics.enable": "true"}, map[string]string{"auto.create.topics.enable": "false"})
	r.checkSuperUsers(mirrorsource.Access{Broker: map[string]string{supersKey: mirrorsource.Hidden}}, grants{}, nil)
	r.checkSuperUsers(mirrorsource.Access{Broker: map[string]string{supersKey: "User:root;User:ops"}}, grants{},
		map[string]string{supersKey: "User:root"})
	r.checkRegistry(CopyPlan{cluster: mirrorsource.Cluster{Topics: map[string]mirrorsource.Topic{"_schemas": {}}}})
	r.checkRegistry(CopyPlan{})
	want := []string{"Set auto.create.topics.enable=true here", "super.users need no ACL", "[User:ops]", "holdfast schema import URL"}
	if !slices.EqualFunc(r.Findings, want, func(f finding.Finding, text string) bool { return strings.Contains(fmt.Sprint(f), text) }) {
		t.Errorf("got %+v, want %q", r.Findings, want)
	}
}

// The mirrors' status is read after the source's end offsets, so a mirror of a busy topic is often ahead of them.
func TestObstacles_AMirrorThatHasJustPassedTheEndIsNoLoss(t *testing.T) {
	for earlierEnd, want := range map[kafka.Offset]mirrorsource.Cause{90: Written, 103: mirrorsource.Shorter} {
		s, now := atRest()
		earlier, before := atRest()
		before.ends["t"][0], earlier.topics[0].Partitions[0].End, s.topics[0].Partitions[0].End = 90, earlierEnd, 103
		s.earlier = topicSetOf(earlier.topics)
		got := oncePerWritten(s.changes(before, now), s.obstacles(now, 5*time.Second))
		if got[len(got)-1].Cause != want || want == Written && len(got) > 1 {
			t.Errorf("the mirror ended at %d before: got %v, want %q", earlierEnd, got, want)
		}
	}
}

func TestFailbackWindow_SaysWhatWillEndItAndWhatHas(t *testing.T) {
	logs := map[kafka.TopicPartition]LocalLog{at("compacted", 0): {Start: 10, Compaction: failback.Superseded},
		at("reaped", 0): {Compaction: failback.Reaped}, at("trimmed", 0): {Start: 11}, at("silent", 0): {Compaction: failback.Unreported}}
	var topics []mirrorcall.Topic
	for _, name := range []string{"compacted", "reaped", "silent", "trimmed", "written"} {
		topics = append(topics, mirrorcall.Topic{Name: name, Ends: []kafka.Offset{10},
			Settings: map[string]string{"cleanup.policy": "compact"},
			Failback: mirrorcall.FailbackState{Epochs: []kafka.LeaderEpoch{1}}})
	}
	topics[4].Losses = []mirrorcall.Loss{{Cause: mirrorcall.LateWrites, State: "saved"}}
	w := windowOf(topics, logs)
	var got []string
	for _, x := range slices.Concat(w.EndsWhen, w.Ended) {
		got = append(got, strings.Fields(x.Text)[0]+fmt.Sprint(x.Topics))
	}
	want := []string{"delete.retention.ms[compacted]", "compaction[reaped]", "retention[trimmed]", "the[written]"}
	if !slices.Equal(got, want) || len(w.EndsWhen) != 1 || !slices.Equal(w.Unknown, []string{"silent"}) {
		t.Errorf("got %+v", w)
	}
}
