package cli_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/brokertest"
)

func TestDoctor_ARecordWithoutATimeHasNoKnownAge(t *testing.T) {
	p := startCluster(t, brokertest.LoopbackOptions{Set: []string{"offsets.topic.num.partitions=1"}})
	now := time.Now()
	none, inSeconds, old := time.UnixMilli(-1), time.UnixMilli(now.Unix()), now.Add(-6*24*time.Hour)
	for topic, times := range map[string][]time.Time{"none": {none}, "seconds": {inSeconds, now}, "mixed": {inSeconds, old}} {
		p.run("topic create "+topic).want(t, 0)
		for _, at := range times {
			if err := p.Client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Timestamp: at}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		var offsets kadm.Offsets
		offsets.AddOffset(topic, 0, 0, -1)
		p.Await("the group has committed", func() bool { return p.Admin.CommitAllOffsets(t.Context(), "g", offsets) == nil })
	}
	var out string
	p.Await("the doctor has seen the group in every topic", func() bool {
		out = p.run("doctor -O json").out
		return strings.Contains(out, "near-retention") && !strings.Contains(out, "no broker has told")
	})
	// The advice is to double the 7-day retention.ms, which is enough for a six-day-old record.
	if !strings.Contains(out, "topic alter mixed --set retention.ms=14d") {
		t.Errorf("the advice does not go by the record of six days:\n%s", out)
	}
	if !strings.Contains(out, "retention.ms is not known for none, seconds:") {
		t.Errorf("the topics without times are not named:\n%s", out)
	}
	for _, topic := range []string{"none", "seconds"} {
		if strings.Contains(out, "topic alter "+topic+" --set retention.ms") {
			t.Errorf("%s is taken to be near retention:\n%s", topic, out)
		}
	}
}
