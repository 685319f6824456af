package controller_test

import (
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
)

// TestCreateTopics_NamesOfTheBrokersOwn: no topic gets a directory that is somebody
// else's. The same names are fine where they mean nothing to the broker.
func TestCreateTopics_NamesOfTheBrokersOwn(t *testing.T) {
	for _, c := range []struct {
		name       string
		everywhere kafka.ErrorCode
		blind      kafka.ErrorCode // where the file system ignores case
	}{
		{"__cluster_metadata", kafka.ErrInvalidTopicException, kafka.ErrInvalidTopicException},
		{"__Cluster_METADATA", kafka.ErrInvalidTopicException, kafka.ErrInvalidTopicException},
		{"orders", kafka.ErrNone, kafka.ErrInvalidTopicException},
		{"ORDERS", kafka.ErrNone, kafka.ErrInvalidTopicException},
		{"quorum", kafka.ErrNone, kafka.ErrNone},
		{"holdfast.kept", kafka.ErrNone, kafka.ErrNone},
		{"__cluster_metadata-0", kafka.ErrNone, kafka.ErrNone}, // its directory is __cluster_metadata-0-0
		{"a-0.AAAAAAAAAAAAAAAAAAAAAA-delete", kafka.ErrNone, kafka.ErrNone},
	} {
		for _, blind := range []bool{false, true} {
			w := newWorld(t, 1)
			w.mustDo(create(topic("Orders", 1, 1)))
			in, want := w.inputs(), c.everywhere
			if in.IgnoresCase = blind; blind {
				want = c.blind
			}
			_, reply, err := controller.Decide(w.image, in, create(topic(c.name, 1, 1)))
			if err != nil || reply.Topics[0].Code != want {
				t.Errorf("%s, ignores case %v: %+v %v, want %s", c.name, blind, reply.Topics, err, want)
			}
		}
	}
	w := newWorld(t, 1)
	in := w.inputs()
	in.IgnoresCase = true
	_, reply, err := controller.Decide(w.image, in, create(topic("new", 1, 1), topic("NEW", 1, 1)))
	if err != nil || reply.Topics[0].Code != kafka.ErrNone || reply.Topics[1].Code != kafka.ErrInvalidTopicException {
		t.Errorf("two of one request: %+v %v", reply.Topics, err)
	}
}
