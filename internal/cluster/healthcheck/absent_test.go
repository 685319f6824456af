package healthcheck_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
)

// A follower that cannot store records counts as out of sync, although the metadata lists all three replicas in the
// ISR.
func TestHealth_CountsOnlyReplicasThatStore(t *testing.T) {
	for name, harm := range map[string]func(*healthcheck.Broker, *healthcheck.Partition){
		"full": func(b *healthcheck.Broker, _ *healthcheck.Partition) {
			b.Checks = []finding.Finding{finding.DiskFull.New("")}
		},
		"failed": func(b *healthcheck.Broker, _ *healthcheck.Partition) {
			b.Checks = []finding.Finding{finding.StorageFailed.New("")}
		},
		"hangs": func(b *healthcheck.Broker, _ *healthcheck.Partition) {
			b.Checks = []finding.Finding{healthcheck.HangingDisk("/d", 0)}
		},
		"frozen": func(b *healthcheck.Broker, _ *healthcheck.Partition) {
			b.Silent, b.Listens = healthcheck.ErrNoAnswer, true
		},
		"closed": func(b *healthcheck.Broker, p *healthcheck.Partition) {
			p.States = append(p.States, healthcheck.Replica{Broker: b.ID, Fault: "EIO"})
		},
	} {
		c := wellOf(3, 3)
		for refusing := range 2 {
			harm(&c.Brokers[1+refusing], &c.Partitions[0])
			if h := c.Health(); h.UnderReplicated != 1 || h.Refusing != refusing {
				t.Errorf("%d followers %s: %+v", 1+refusing, name, h)
			}
		}
	}
}

func TestWrites_WithFollowersThatOnlyTheMetadataHasInSync(t *testing.T) {
	p := wellOf(3, 3).Partitions[0]
	p.States = []healthcheck.Replica{{Broker: 2, InSync: true, BrokerState: healthcheck.Down},
		{Broker: 3, InSync: true, BrokerState: healthcheck.Unresponsive}}
	if got := p.Writes(); !strings.Contains(got, "not acknowledged") || !strings.Contains(got, "broker 2 is down") {
		t.Errorf("%q", got)
	}
}
