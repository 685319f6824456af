package cli_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/brokertest"
)

// Commands must go by the target replica count during a reassignment. The one from 1,2 to 1,3 cannot finish,
// because broker 3 is down.
func TestIntended_DuringAMoveAndARestart(t *testing.T) {
	t.Parallel()
	p := startCluster(t, brokertest.LoopbackOptions{Brokers: 3, Set: []string{anyDisk}})
	apply := func(file string) result { return hf(t, file, "topic", "apply", "-f", "-", "-b", p.Addresses[0]) }
	const file = "- {name: two, partitions: 1, replicas: 2}\n- {name: three, partitions: 1, replicas: 3}\n"
	apply(file).want(t, 0)
	p.settle()
	p.run("topic move two --to 1,2 --wait 5m").want(t, 0)
	p.Stop(2)
	p.Addresses = p.Addresses[:2]
	p.awaitSays("cluster moves", "down")
	assign(t, p.Addresses[0], "two", 1, 3)
	p.awaitSays("topic describe two", "1,3,2")

	if r := apply(file).want(t, 0); strings.Count(r.out, "unchanged") != 2 {
		t.Errorf("an unchanged file: %s", r.out)
	}
	p.run("topic alter two --replicas 2").want(t, 0, "every partition has 2")
	p.run("topic alter three --replicas 3").want(t, 0, "every partition has 3")
	p.run("topic list two -O json").want(t, 0, `"replication_factor": 2`, `"under_replicated": 0`)
	if r := p.run("topic describe two"); !strings.Contains(r.out, "Replication factor:  2") || !strings.Contains(r.out, "1,3,2") {
		t.Errorf("the move should go on, with two replicas: %s", r.out)
	}
	p.run("topic move two --to 2,1 --dry-run").want(t, 0, "[1 3] -> [2 1]")
	p.run("topic alter two --replicas 3 --dry-run").want(t, 0, "2 -> 3")
	apply("- {name: three, replicas: 4}").want(t, 1, "only 2 brokers")
}

func assign(t *testing.T, address, topic string, replicas ...int32) {
	t.Helper()
	adm, err := kadm.NewOptClient(kgo.SeedBrokers(address))
	if err != nil {
		t.Fatal(err)
	}
	defer adm.Close()
	answers, err := adm.AlterPartitionAssignments(t.Context(), kadm.AlterPartitionAssignmentsReq{topic: {0: replicas}})
	if err != nil || answers[topic][0].Err != nil {
		t.Fatal(answers, err)
	}
}
