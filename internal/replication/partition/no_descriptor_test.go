package partition_test

import (
	"errors"
	"math"
	"syscall"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// beforeRoll returns two replicas whose active segments can take no more offsets.
func beforeRoll(t *testing.T) *cluster {
	c := newCluster(t, "AB", 1)
	leader, follower := c.nodes[0], c.nodes[1]
	for _, n := range c.nodes {
		filler, err := record.AppendEmpty(nil, 0, math.MaxInt32, 0)
		c.must(err)
		h, err := record.ParseHeader(filler)
		c.must(err)
		_, err = n.Log().Append(filler, []record.Header{h}, kafka.Timestamp(c.clock.Now().UnixMilli()))
		c.must(err)
	}
	c.elect(leader, leader, follower)
	leader.produce("last of its segment")
	follower.fetch()
	return c
}

func TestAppend_NoPermissionAtARollFailsTheReplica(t *testing.T) {
	leader := beforeRoll(t).nodes[0]
	leader.ground.Disk.Inject(vfs.Fault{Op: vfs.OpCreate, Path: "*.log", Err: syscall.EACCES})
	leader.produce("refused").want(kafka.ErrKafkaStorageError)
	if err := leader.Failure(); !errors.Is(err, syscall.EACCES) {
		t.Errorf("Failure() = %v, want %v", err, syscall.EACCES)
	}
}

func TestAppend_NoDescriptorAtARollFailsNoReplica(t *testing.T) {
	c := beforeRoll(t)
	leader, follower := c.nodes[0], c.nodes[1]
	noDescriptor := vfs.Fault{Op: vfs.OpCreate, Path: "*.log", Err: syscall.EMFILE}

	heal := leader.ground.Disk.Inject(noDescriptor)
	leader.produce("refused").want(kafka.ErrKafkaStorageError)
	heal()
	accepted := leader.produce("accepted")

	heal = follower.ground.Disk.Inject(noDescriptor)
	if err := follower.ask().arrive(); !errors.Is(err, syscall.EMFILE) {
		t.Errorf("the follower's append ends with %v, want %v", err, syscall.EMFILE)
	}
	heal()
	c.catchUp(follower)
	accepted.want(kafka.ErrNone)
}
