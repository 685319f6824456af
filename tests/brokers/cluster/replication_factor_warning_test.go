package cluster_test

import (
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/logtest"
)

// The broker must log a warning about a replication factor of 1, also where no response can carry the warning: for
// auto-created and internal topics.
func TestFewCopies_TheLogWarns(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 1, Settings: []string{"default.replication.factor", "1",
			"offsets.topic.replication.factor", "1", "offsets.topic.num.partitions", "1", "auto.create.topics.enable", "true"}})
		said := &logtest.Buffer{}
		for _, b := range f.Brokers {
			b.Log = said
		}
		f.StartAll()
		c := f.Client()
		adm := kadm.NewClient(c)
		auto := kmsg.NewPtrMetadataRequest()
		auto.Topics, auto.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr("auto")}}, true
		brokertest.Request[*kmsg.MetadataResponse](t, c, auto)
		adm.FindGroupCoordinators(t.Context(), "g")
		f.CreateTopic(c, "moved", 1, 3)
		var move kadm.AlterPartitionAssignmentsReq
		move.Assign("moved", 0, []int32{1})
		if r, err := adm.AlterPartitionAssignments(t.Context(), move); err != nil || r["moved"][0].ErrMessage == "" {
			t.Errorf("the reassignment: %+v, %v", r, err)
		}
		if r, err := adm.UpdatePartitions(t.Context(), 9, "moved"); err != nil || r["moved"].Err != nil || r["moved"].ErrMessage == "" {
			t.Errorf("more partitions: %+v, %v", r, err)
		}
		if r, err := adm.ValidateCreateTopics(t.Context(), 1, -1, nil, "checked"); err != nil || r["checked"].ErrMessage == "" {
			t.Errorf("a check: %+v, %v", r, err)
		}
		for topic, want := range map[string]int{"auto": 1, "__consumer_offsets": 1, "moved": 2, "checked": 0} {
			line := regexp.MustCompile(`level=WARN .* topic=` + topic + ` warning="each partition has a single copy`)
			lines := line.FindAllString(said.String(), -1)
			if len(lines) != want {
				t.Errorf("%s: %q, want %d lines", topic, lines, want)
			}
		}
	})
}
