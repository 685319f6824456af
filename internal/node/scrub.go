package node

import (
	"fmt"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/units"
	"holdfast/internal/replication/broker"
	"holdfast/internal/storage/datadir"
)

// lateScrub returns a health warning if the scrub (the background checksum verification) has not checked some
// closed segments for too long.
func (n *Node) lateScrub() []finding.Finding {
	a, known := n.broker.ScrubAge()
	if !known || !a.IsOverdue() { // A broker that does not know the age yet already reports that it is not ready.
		return nil
	}
	return []finding.Finding{finding.ScrubLate.New(whyScrubIsLate(a))}
}

func whyScrubIsLate(a broker.ScrubAge) string {
	age := fmt.Sprintf("some closed segments may not have been checked for %s, and the limit is %s",
		units.Duration(a.Age), units.Duration(a.MaxAge))
	if a.Progress.Proven == 0 {
		age = fmt.Sprintf("it is unknown when closed segments were last checked, and the oldest was written %s ago", units.Duration(a.Age))
	}
	switch {
	case a.Off:
		return age + "; set scrub.bytes.per.second above 0"
	case a.Progress.Stage == datadir.ScrubRunning:
		return fmt.Sprintf("%s; the pass under way has %d of %d MiB left", age, a.Left>>20, a.Stored>>20)
	}
	return age + "; the last pass could not read them all: see the broker's log"
}

// scrubAge returns the longest time since any closed segment had its checksums verified, or nil if that is unknown.
func (n *Node) scrubAge() *time.Duration {
	if a, known := n.broker.ScrubAge(); known {
		return &a.Age
	}
	return nil
}
