package cli_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/console/consoletest"
	"holdfast/tests/harness/polling"
	"holdfast/tests/harness/sizetest"
)

// Each fault hits topics with one, two and three replicas, in which every broker leads one partition. So it causes
// several states at once, such as no leader, too few in-sync replicas, and a follower that is out of sync.
func TestPartitionStates_DescribeHealthAndConsoleAgree(t *testing.T) {
	sizetest.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct {
		dead, full     []int
		hangs, demoted bool // These concern broker 3.
		leastStopped   int
	}{
		"a demoted broker": {demoted: true},
		"a dead broker":    {dead: []int{2}, leastStopped: 3},
		"no controller":    {dead: []int{1, 2}, leastStopped: 8},
		"a hanging disk":   {hangs: true, leastStopped: 3},
		"a full disk":      {full: []int{2}, leastStopped: 3},
		"two full disks":   {full: []int{1, 2}, leastStopped: 8},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := startWithPages(t)
			p.run("topic create pair -p 3 -r 2 -s min.insync.replicas=2").want(t, 0)
			p.run("topic create single -p 3 -r 1").want(t, 0)
			b := consoletest.NewBrowser(p.Loopback)
			polling.Backoff(forever).UntilNil(t, "all take writes", func() error { return p.compareStopped(b, 0, 0) })
			for _, i := range c.dead {
				p.Stop(i)
			}
			for _, i := range c.full {
				p.ReportFull(i)
			}
			if c.demoted {
				p.run("cluster demote 3").want(t, 0)
			}
			if c.hangs {
				defer p.settle() // Otherwise the broker may still write while its directory is being removed.
				defer p.Hang(2)()
			}
			// A leader with a full disk may or may not have handed over its partition of orders.
			polling.Backoff(forever).UntilNil(t, "all agree", func() error { return p.compareStopped(b, c.leastStopped, c.leastStopped+1) })
		})
	}
}

// compareStopped returns an error unless the commands and the console agree on the partitions that take no writes,
// and their number is within the bounds.
func (p cliCluster) compareStopped(b *consoletest.Browser, least, most int) error {
	var topics []struct {
		Topic      string
		Partitions []struct{ Waits string }
	}
	if r := p.run("topic describe orders pair single -O json"); json.Unmarshal([]byte(r.out), &topics) != nil || len(topics) != 3 {
		return fmt.Errorf("topic describe: %s%s", r.out, r.err)
	}
	stopped := 0
	for _, t := range topics {
		for i, partition := range t.Partitions {
			page := b.Get(fmt.Sprintf("/topics/%s/partitions/%d", t.Topic, i))
			isStopped := strings.Contains(page.Body, `bad"><strong>What an acknowledgement waits for`)
			if isStopped != (partition.Waits != "") {
				return fmt.Errorf("%s/%d: topic describe says %q, and the console: %s", t.Topic, i, partition.Waits, page.Text())
			}
			if isStopped {
				stopped++
			}
		}
	}
	var leaderless, refusing int
	_, health, _ := strings.Cut(p.run("cluster health").out, "; ")
	_, err := fmt.Sscanf(health, "%d without a leader, %d that", &leaderless, &refusing)
	if err != nil || leaderless+refusing != stopped || stopped < least || stopped > most {
		return fmt.Errorf("want %d to %d stopped partitions; topic describe says %+v, and health: %s", least, most, topics, health)
	}
	return nil
}
