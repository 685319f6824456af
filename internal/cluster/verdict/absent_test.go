package verdict_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/verdict"
)

// The metadata has all three replicas in sync throughout.
func TestHealth_CountsOnlyReplicasThatStore(t *testing.T) {
	for name, harm := range map[string]func(*verdict.Broker, *verdict.Partition){
		"full":   func(b *verdict.Broker, _ *verdict.Partition) { b.Checks = []verdict.Check{{Cause: verdict.DiskFull}} },
		"failed": func(b *verdict.Broker, _ *verdict.Partition) { b.Checks = []verdict.Check{{Name: "storage"}} },
		"hangs": func(b *verdict.Broker, _ *verdict.Partition) {
			b.Checks = []verdict.Check{verdict.HangingDisk("/d", 0)}
		},
		"frozen": func(b *verdict.Broker, _ *verdict.Partition) { b.Silent, b.Listens = verdict.Paused, true },
		"closed": func(b *verdict.Broker, p *verdict.Partition) {
			p.States = append(p.States, verdict.Replica{Broker: b.ID, Fault: "EIO"})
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
	p.States = []verdict.Replica{{Broker: 2, InSync: true, Down: true}, {Broker: 3, InSync: true, Silent: verdict.Paused}}
	if got := p.Writes(); !strings.Contains(got, "not acknowledged") || !strings.Contains(got, "broker 2 is down") {
		t.Errorf("%q", got)
	}
}
