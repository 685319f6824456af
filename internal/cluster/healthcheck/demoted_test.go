package healthcheck_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
)

func wantOneProblem(t *testing.T, c *healthcheck.Cluster, text string) {
	t.Helper()
	h := c.Evaluate()
	if said := h.Reasons(); len(said) != 1 || !strings.Contains(said[0], text) ||
		h.UnderReplicated != 1 {
		t.Errorf("%+v, want only %q", h, text)
	}
}

func TestDemoted_IsSaidOnceAndNotWaitedFor(t *testing.T) {
	c, delays := fiveBrokers("345", "34", 2), meta.Delays{Disk: 210 * time.Millisecond, Others: time.Millisecond}
	d := &meta.Demotion{Broker: 5, Rank: meta.DemotedAsSlow, Since: 60_000, Probation: time.Minute, Delays: delays}
	c.Brokers[4].Checks = []finding.Finding{healthcheck.DemotedBroker(d, "/data", delays)}
	c.Brokers[2].DemotedLag = brokerfacts.DemotedLag{Partitions: 1, LagMs: 2040}
	wantOneProblem(t, c, "broker 5 is demoted since 1970-01-01 00:01 UTC: its disk took 210ms, the others 1ms. Its disk (/data)")
	wantOneProblem(t, c, "1 partition goes on without it; it is 2s behind")
	if v := c.CanReplace(4); len(v.Reasons) == 0 || !strings.Contains(fmt.Sprint(v.Advice), "cluster promote 5") {
		t.Errorf("%+v", v)
	}
}

func TestHangingDisk_IsSaidOnceAndMayStopWhenFenced(t *testing.T) {
	hangs := func(c *healthcheck.Cluster, fenced bool) *healthcheck.Cluster {
		c.Brokers[4] = healthcheck.Broker{ID: 5, Address: "e:1", Listens: true, Fenced: fenced,
			Checks: []finding.Finding{healthcheck.HangingDisk("/data", time.Minute)}}
		return c
	}
	wantOneProblem(t, hangs(fiveBrokers("345", "34", 2), true), "broker 5, disk: the disk hangs: /data")
	for _, x := range []struct {
		fenced bool
		stop   string
		want   finding.Severity
	}{{true, "5", finding.Warning}, {false, "5", finding.Problem}, {true, "45", finding.Problem}} {
		if v := hangs(fiveBrokers("45", "4", 2), x.fenced).CanStop(digits(x.stop)); v.Worst() != x.want {
			t.Errorf("%+v: %+v", x, v)
		}
	}
}
