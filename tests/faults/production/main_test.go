//go:build rig

package production_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

const (
	// waitTimeout only guards against hangs.
	waitTimeout = 2 * time.Minute
	// betweenRegions is a round trip.
	betweenRegions = 30 * time.Millisecond
)

var events = rig.Topic{Name: "app-events", Partitions: 6, Replicas: 3}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func within(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	t.Cleanup(cancel)
	return ctx
}

// spreadLeaders waits until all replicas are in sync, and every broker leads a partition of each topic.
func spreadLeaders(t *testing.T, c *production.Cluster, topics ...string) {
	t.Helper()
	must(t, c.WaitISR(waitTimeout, topics...))
	for _, topic := range topics {
		must(t, c.Await(waitTimeout, func(ctx context.Context) error {
			partitions, err := c.Partitions(ctx, topic)
			leaders := map[kafka.BrokerID]bool{}
			for _, p := range partitions {
				leaders[p.Leader] = true
			}
			if delete(leaders, kafka.NoBroker); err != nil || len(leaders) == len(c.Nodes) {
				return err
			}
			out, _ := c.Admin.Try("", "topic", "elect", topic) // The output includes any error.
			return fmt.Errorf("only %d brokers lead partitions of %s, and `topic elect` says: %s", len(leaders), topic, out)
		}))
	}
}

// audit pauses the load, reads the topics from their start, and compares them with what was acknowledged.
func audit(t *testing.T, c *production.Cluster, load *rig.Load, ledger *rig.Ledger, topics []rig.Topic) rig.Outcome {
	t.Helper()
	must(t, load.Pause(waitTimeout))
	must(t, rig.Audit(c.Addr(), ledger, topics, 2*waitTimeout))
	report := ledger.Report()
	if !report.OK() || report.Acknowledged != report.Sent || len(load.Complaints()) > 0 {
		t.Errorf("%s\n%s", report, strings.Join(load.Complaints(), "\n"))
	}
	return rig.Outcome{Report: report}
}
