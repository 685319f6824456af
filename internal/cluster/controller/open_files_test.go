package controller_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
)

// TestCreate_LeavesFilesForClients: with 1,024 files a broker keeps 768 partitions open, and
// the 50 of each internal topic have their place in any case, on each of several brokers.
func TestCreate_LeavesFilesForClients(t *testing.T) {
	for brokers, c := range map[int]struct{ factor, fits int }{1: {1, 668}, 3: {3, 668}, 2: {1, 768*2 - 200}} {
		w := newWorld(t, brokers)
		try := func(command controller.Command, want kafka.ErrorCode) {
			t.Helper()
			in := w.inputs()
			in.OpenFiles = 1024
			records, reply, err := controller.Decide(w.image, in, command)
			if err != nil || reply.Topics[0].Code != want || want != kafka.ErrNone && !strings.Contains(reply.Topics[0].Message, "ulimit -n") {
				t.Errorf("%d brokers: %+v %v, want %s", brokers, reply.Topics[0], err, want)
			}
			if len(records) > 0 {
				w.apply(records)
			}
		}
		try(create(topic("a", c.fits+1, c.factor)), kafka.ErrPolicyViolation)
		try(create(topic("a", c.fits-1, c.factor)), kafka.ErrNone)
		try(controller.CreatePartitions{Topics: []controller.MorePartitions{{Topic: "a", Count: c.fits + 1}}}, kafka.ErrPolicyViolation)
		try(create(topic("b", 1, c.factor), topic("c", 1, c.factor)), kafka.ErrNone) // the second one is refused
		if w.image.TopicByName("b") == nil || w.image.TopicByName("c") != nil {
			t.Errorf("%d brokers: two topics where one fits", brokers)
		}
		try(create(topic("__consumer_offsets", 50, c.factor, "cleanup.policy", "compact")), kafka.ErrNone)
	}
}
