package mirrors_test

import (
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// wantEqual waits until the mirror reaches the source's end offset, and checks that both clusters have the same
// `count` records.
func wantEqual(s fixture.Sites, topic string, count int) {
	s.T.Helper()
	var stable, high int64
	polling.Within(time.Minute).Until(s.T, "the transactions in "+topic+" end", func() bool {
		stable, high = s.Source.Ends(topic)
		return stable == high && high >= 0
	})
	s.AwaitEnd(topic, kafka.Offset(high))
	if here, there := s.Target.Records(topic), s.Source.Records(topic); !slices.Equal(here, there) || len(here) != count {
		s.T.Fatalf("%s should have %d records. Here:\n%q\nthere:\n%q", topic, count, here, there)
	}
}
