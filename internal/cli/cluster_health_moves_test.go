package cli_test

import (
	"strings"
	"testing"

	"holdfast/tests/harness/brokertest"
)

// A cluster stays healthy during a drain. The health check does wait for a manual reassignment, because a script
// may stop the old broker next.
func TestHealth_WhileReplicasMove(t *testing.T) {
	t.Parallel()
	p := startCluster(t, brokertest.LoopbackOptions{Brokers: 3, Set: []string{"move.bytes.per.second=1024"}})
	p.run("topic create t -p 1 -r 2 -c min.insync.replicas=1").want(t, 0)
	p.run("topic move t --to 3,1 --wait 5m").want(t, 0)
	records := strings.Repeat(strings.Repeat("x", 512<<10)+"\n", 20)
	hf(t, records, "produce", "t", "-z", "none", "-b", p.Addresses[0]).want(t, 0)

	p.run("cluster drain 3 --yes --detach").want(t, 0)
	p.Await("the move is under way", func() bool { return strings.Contains(p.run("cluster moves").out, "1 reassignment under way") })
	p.run("cluster health --wait 5m").want(t, 0, "healthy")
	p.Await("info counts no replica as missing", func() bool { return strings.Contains(p.run("cluster info").out, "Under-replicated:  0") })
	p.run("cluster moves").want(t, 0, "1 reassignment under way")

	p.run("cluster drain 3 --cancel").want(t, 0)
	p.Await("the move is given up", func() bool { return !strings.Contains(p.run("cluster moves").out, "under way") })
	p.run("cluster config set follower.replication.throttled.rate=1024").want(t, 0)
	p.run("topic alter t -c follower.replication.throttled.replicas=*").want(t, 0)
	p.run("topic move t --to 2,1").want(t, 0)
	p.Await("health waits for it", func() bool { return strings.Contains(p.run("cluster health").out, "a replica is not in sync") })
}
