package slow

import (
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
)

const (
	// factor is how many times the delay of the others a slow broker has.
	factor = 10
	// busyRate is the bytes a second above which a disk is busy. Above busierRate it is if no other moves half as much.
	busyRate   = 50_000_000
	busierRate = 10_000_000
)

// Reason says why a broker whose delay is above the limit is not demoted. Programs read these words.
type Reason string

// The reasons.
const (
	Due            Reason = "due" // there is none
	Busy           Reason = "busy"
	OthersSlow     Reason = "others_slow"
	TooFew         Reason = "too_few_brokers"
	OnlyController Reason = "only_controller"
	AnotherDemoted Reason = "another_demoted"
	Promoted       Reason = "promoted"
	NotUpgraded    Reason = "not_upgraded"
)

// grade is how a broker was in one second. The zero value: it has not reported.
type grade struct {
	delays meta.Delays
	over   Reason // empty: its delay was within the limit
	calm   bool   // it was below half of what makes a broker slow
	cutOff bool
}

func gradeOf(own Report, others []Report, limit time.Duration) grade {
	g, delay := grade{delays: meta.Delays{Disk: own.Disk, Link: own.Link}}, own.Disk+own.Link
	var delays []time.Duration
	var rate int64
	for _, o := range others {
		delays, rate = append(delays, o.Disk+o.Link), max(rate, o.Rate)
	}
	if slices.Sort(delays); len(delays) >= 2 {
		g.delays.Others = delays[len(delays)/2]
	}
	g.calm = delay < max(limit, factor*g.delays.Others)/2
	switch {
	case delay <= limit:
	case own.Rate > busyRate, own.Rate > busierRate && own.Rate > 2*rate:
		g.over = Busy
	case len(others) < 2:
		g.over = TooFew
	case delay <= factor*g.delays.Others:
		g.over = OthersSlow
	default:
		g.over = Due
	}
	return g
}
