package cli_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/reassignment"
	"holdfast/tests/harness/brokertest"
)

// anyDisk allows reassignments even if other processes have nearly filled the test machine's disk.
const anyDisk = "move.disk.max.percent=98"

// startFilled starts brokers with the topic orders: ten partitions of three replicas, and a record in each.
func startFilled(t *testing.T, brokers int) cliCluster {
	t.Helper()
	p := startCluster(t, brokertest.LoopbackOptions{Brokers: brokers, Set: []string{anyDisk}})
	p.run("topic create orders -p 10 -r 3").want(t, 0)
	p.settle()
	for i := range 10 {
		hf(t, "record\n", "produce", "orders", "-p", fmt.Sprint(i), "-b", p.Addresses[0]).want(t, 0)
	}
	return p
}

// settle waits until every broker has applied the latest metadata changes.
func (p cliCluster) settle() {
	p.t.Helper()
	p.run("cluster health --wait 5m").want(p.t, 0)
}

// replicas returns the number of replicas on each broker, according to the controller.
func (p cliCluster) replicas() map[int]int {
	p.t.Helper()
	var s reassignment.Status
	if r := p.run("cluster moves -O json").want(p.t, 0); json.Unmarshal([]byte(r.out), &s) != nil {
		p.t.Fatalf("cluster moves: %s", r.out)
	}
	counts := map[int]int{}
	for _, b := range s.Brokers {
		counts[int(b.ID)] = b.Now.Replicas
	}
	return counts
}

func (p cliCluster) wantAllRecords() {
	p.t.Helper()
	if r := p.run("consume orders -o :end").want(p.t, 0); strings.Count(r.out, "record") != 10 {
		p.t.Errorf("of ten records, these are left:\n%s", r.out)
	}
}

func (p cliCluster) awaitSays(line, text string) {
	p.t.Helper()
	p.Await(line+" says "+text, func() bool { return strings.Contains(p.run(line).out, text) })
}

// The test shrinks a cluster from five brokers to three, by decommissioning one running broker and one dead broker.
func TestGrow_DrainBalanceDecommission(t *testing.T) {
	t.Parallel()
	p := startFilled(t, 5)
	p.run("cluster drain 3 4 5 --yes").want(t, 1, "has 3 replicas, and only 2 brokers would stay", "Nothing has moved")
	p.run("cluster drain 5 --dry-run").want(t, 0, "6 -> 0")
	if n := p.replicas()[5]; n != 6 {
		t.Fatalf("after a refusal and a dry run, broker 5 has %d of its 6 replicas", n)
	}
	p.run("cluster drain 5 --yes --wait 5m").want(t, 0, "broker 5: drained")
	if n := p.replicas()[5]; n != 0 {
		t.Fatalf("the drained broker has %d replicas", n)
	}
	p.awaitSays("cluster info", "draining")
	p.run("cluster drain 5 --cancel").want(t, 0)
	p.run("cluster balance --yes --wait 5m").want(t, 0, "the balance has ended")
	if counts := p.replicas(); counts[5] < 5 {
		t.Errorf("replicas after a balance: %v", counts)
	}

	p.run("cluster controllers --set 1,4,5").want(t, 0)
	p.settle()
	p.run("cluster decommission 5 --wait 5m").want(t, 0, "controller.voters changes from 1,4,5 to 1,2,4", "safe to stop")
	p.settle()
	p.Stop(4)
	p.run("cluster decommission 5 --unregister --wait 5m").want(t, 0, "removed broker 5")

	p.run("cluster controllers --set auto").want(t, 0)
	p.settle()
	p.Stop(3)
	p.Addresses = p.Addresses[:3]
	p.awaitSays("cluster moves", "down")
	p.run("cluster decommission 4 --yes --wait 5m").want(t, 0, "removed broker 4")
	p.run("cluster health --wait 5m").want(t, 0, "3 brokers")
	p.run("cluster moves").want(t, 0, "Decommissioned: 4,5")
	p.run("cluster decommission 4 --cancel").want(t, 0)
	p.run("cluster moves").want(t, 0, "Decommissioned: 5")
	p.wantAllRecords()
}

func TestGrow_MoveAndElectByHand(t *testing.T) {
	t.Parallel()
	p := startFilled(t, 4)
	p.run("topic move orders -p 0 --to 2,1,4 --wait 5m").want(t, 0)
	p.settle()
	p.run("topic move orders -p 0 --to 1,2,3 --wait 5m").want(t, 0, "1 partition is on brokers [1 2 3]")
	p.settle()
	p.run("topic elect orders -p 0 --leader 4").want(t, 1, "broker 4 cannot lead orders/0", "Nothing was changed")
	p.run("topic elect orders --partition 0 --leader 3 --dry-run").want(t, 0, "would-elect", "replicas [1 2 3] -> [3 1 2]")
	p.run("topic elect orders -p 0 --leader 3").want(t, 0, "orders/0: elected")
	p.settle()
	p.awaitSays("topic elect orders -p 0 --dry-run", "nothing-to-do (broker 3 leads)")
	p.run("topic move orders -p 0 --to 4,1,2 --wait 5m").want(t, 0, "to copy", "1 partition is on brokers [4 1 2]")
	p.settle()
	p.run("topic move orders -p 0 --to 3,1,2 --wait 5m").want(t, 0)
	p.settle()
	p.wantAllRecords()
}

// The test waits for, then cancels, a reassignment that a very low throttle keeps from finishing.
func TestTopicMove_WaitAndCancel(t *testing.T) {
	t.Parallel()
	p := startCluster(t, brokertest.LoopbackOptions{Brokers: 2})
	p.run("topic create orders -r 1").want(t, 0)
	p.settle()
	p.run("topic move orders --to 1 --wait 5m").want(t, 0)
	p.run("cluster config set follower.replication.throttled.rate=1").want(t, 0)
	p.run("topic alter orders --set follower.replication.throttled.replicas=*").want(t, 0)
	p.settle()
	hf(t, strings.Repeat(strings.Repeat("x", 1<<10)+"\n", 4<<10), "produce", "orders", "-X", "compression.type=none",
		"-b", p.Addresses[0]).want(t, 0)

	c := newCall("no\n")
	c.inTTY = true
	code := c.run(t, slices.Concat(strings.Fields("topic move orders --to 2 -b"), p.Addresses[:1])...)
	result{code, c.out.String(), c.err.String()}.want(t, 1, "orders/0: brokers [1] -> [2]", "not confirmed")
	p.run("topic move orders --cancel").want(t, 0, "nothing-to-do")

	p.run("topic move orders --to 2 --wait 1ms").want(t, 1, "not finished", "left", "`holdfast topic move orders --cancel`")
	p.run("cluster health") // fails, but only after every broker knows of the reassignment
	p.run("topic move orders --to 2 --dry-run").want(t, 0, "on its way")
	p.run("topic elect orders --leader 2").want(t, 1, "not in sync")
	p.run("topic move orders --cancel --dry-run").want(t, 0, "would-cancel")
	p.run("topic move orders --cancel").want(t, 0, "cancelled (it stays on brokers [1])")
	p.awaitSays("topic move orders --to 1 --dry-run", "nothing-to-do")
}
