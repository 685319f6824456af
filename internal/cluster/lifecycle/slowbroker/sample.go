package slowbroker

import (
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
)

const (
	// slowFactor is how many times higher than the other brokers' median a broker's latency must be for it to count
	// as slow.
	slowFactor = 10
	// busyRate is the throughput, in bytes per second, above which a disk counts as busy rather than slow. Above
	// relativeBusyRate, a disk counts as busy if it has more than twice the throughput of every other broker's
	// disk.
	busyRate         = 50_000_000
	relativeBusyRate = 10_000_000
)

// Reason says why a broker whose latency is above the limit is not demoted. Programs parse these values, so they
// must not change.
type Reason string

// These are the values of Reason.
const (
	Due            Reason = "due" // Due means that nothing prevents the demotion.
	Busy           Reason = "busy"
	OthersSlow     Reason = "others_slow"
	TooFew         Reason = "too_few_brokers"
	OnlyController Reason = "only_controller"
	AnotherDemoted Reason = "another_demoted"
	Promoted       Reason = "promoted"
)

// sample is the evaluation of one broker's latency for one second. The zero value means that the broker sent no
// report.
type sample struct {
	delays meta.Delays
	// over is empty if the latency was within the limit. Otherwise it is Due, or the reason not to demote the
	// broker.
	over    Reason
	healthy bool // healthy is true if the latency was low enough for a demotion to end.
	cutOff  bool
}

func sampleOf(own Report, others []Report, limit time.Duration) sample {
	g, delay := sample{delays: meta.Delays{Disk: own.Disk, Link: own.Link}}, own.Disk+own.Link
	var delays []time.Duration
	var rate int64
	for _, o := range others {
		delays, rate = append(delays, o.Disk+o.Link), max(rate, o.Rate)
	}
	if slices.Sort(delays); len(delays) >= 2 {
		g.delays.Others = delays[len(delays)/2]
	}
	// A promotion gives the disk more work, so the broker must stay fast enough even if its disk takes twice as long.
	// The round trip does not grow with the load. A margin of a tenth keeps a broker at the threshold from flapping.
	threshold := max(limit, slowFactor*g.delays.Others)
	g.healthy = delay+max(own.Disk, threshold/10) < threshold
	switch {
	case delay <= limit:
	case own.Rate > busyRate, own.Rate > relativeBusyRate && own.Rate > 2*rate:
		g.over = Busy
	case len(others) < 2:
		g.over = TooFew
	case delay <= slowFactor*g.delays.Others:
		g.over = OthersSlow
	default:
		g.over = Due
	}
	return g
}
