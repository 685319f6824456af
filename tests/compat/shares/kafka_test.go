//go:build rig

package shares_test

import (
	"flag"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

var recordAnswers = flag.Bool("record", false, "write "+recordFile+" with the answers of Apache Kafka")

// A real Apache Kafka must give the responses that are recorded in testdata/kafka.txt.
func TestKafkaAnswersAsRecorded(t *testing.T) {
	began := time.Now()
	kafka := sites.NewKafka(t, sites.Kafka{Release: sites.Kafka44, Set: append([]string{
		"share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1",
		"share.coordinator.state.topic.num.partitions=1", "group.share.assignment.interval.ms=0",
		"group.share.initialize.retry.interval.ms=5000"}, settings...)})
	kafka.Start()
	b := broker{addr: kafka.Addr(), dial: func() (net.Conn, error) { return net.DialTimeout("tcp", kafka.Addr(), time.Minute) }}
	var answers []answer
	for _, sc := range scenes {
		t.Run(sc.name, func(t *testing.T) { answers = append(answers, sc.on(t, b)...) })
	}
	if *recordAnswers {
		var text strings.Builder
		for _, a := range answers {
			text.WriteString(a.step + arrow + a.text + "\n")
		}
		if err := os.WriteFile(recordFile, []byte(text.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want := recorded(t)
	for _, a := range answers {
		if a.text != want[a.step] {
			t.Errorf("%s: Kafka answers %q, and the record has %q", a.step, a.text, want[a.step])
		}
	}
	rig.Record(t, rig.Result{What: "Apache Kafka " + string(sites.Kafka44) + " answers the requests of share groups as recorded",
		Rounds: len(answers), Seconds: time.Since(began).Seconds()})
}
