package cli_test

import (
	"strings"
	"testing"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/pages"
	"holdfast/tests/harness/brokertest"
)

// The only voter is down, so no controller can shrink the ISR. Listings must still count the partition as
// under-replicated.
func TestListings_DoNotBelieveAnISRThatCannotShrink(t *testing.T) {
	t.Parallel()
	p := startCluster(t, brokertest.LoopbackOptions{Brokers: 2, Node: consoletest.Serve(pages.All()...)})
	p.run("cluster controllers --set 2").want(t, 0)
	p.run("topic create orders -p 1 -r 2").want(t, 0)
	b := consoletest.NewBrowser(p.Loopback)
	b.Await("/topics", "Topics 1 Not in sync 0")
	p.Stop(1)
	b.Await("/topics", "Topics 1 Not in sync 1")
	b.Await("/brokers", "1 not in sync")
	for line, want := range map[string]string{"cluster info": `"under_replicated_partitions": 1`, "topic list": `"under_replicated": 1`} {
		p.Await(line+" counts it", func() bool { return strings.Contains(p.run(line+" -O json").out, want) })
	}
}
