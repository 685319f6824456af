//go:build rig

package links_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// These are parts of broker log lines. The cases that drop large packets require them, so that cases that forbid
// them cannot pass merely because the wording has changed.
const saysMoved, saysCutOff = "its leader reaches too few brokers", "broker demoted: most others cannot reach it"

// actedAfter is longer than the time that the controller needs to move leaders and demote a broker.
const actedAfter = 22 * time.Second

// fault is a network fault that affects one or two brokers.
type fault struct {
	name   string
	strike func(n *network, ends []kafka.BrokerID)
}

var (
	cutBothWays = fault{"no packet either way", func(n *network, ends []kafka.BrokerID) {
		n.dropPackets(ends[0], ends[1])
		n.dropPackets(ends[1], ends[0])
	}}
	cutOneWay     = fault{"no packet", func(n *network, ends []kafka.BrokerID) { n.dropPackets(ends[0], ends[1]) }}
	noConnection  = fault{"no new connection", func(n *network, ends []kafka.BrokerID) { n.dropConnections(ends[0], ends[1]) }}
	sendsNoLarge  = fault{"no large packet sent", func(n *network, ends []kafka.BrokerID) { n.dropLargeFrom(ends[0]) }}
	noLargeAnyhow = fault{"no large packet either way", func(n *network, ends []kafka.BrokerID) {
		n.dropLargeFrom(ends[0])
		n.dropLargeTo(ends[0])
	}}
)

func TestEachBrokenLink(t *testing.T) {
	s := newSeries(t, "a link is cut in one direction or in both, or a broker loses large packets")
	if !rig.Full() {
		s.strike(3, cutBothWays, 1, 2)
		s.strike(3, noLargeAnyhow, 0)
		return
	}
	for _, brokers := range []int{3, 5} {
		for a := range brokers {
			s.strike(brokers, sendsNoLarge, a)
			s.strike(brokers, noLargeAnyhow, a)
			for b := range brokers {
				if a != b {
					s.strike(brokers, cutOneWay, a, b)
					s.strike(brokers, noConnection, a, b)
				}
				if a < b {
					s.strike(brokers, cutBothWays, a, b)
				}
			}
		}
	}
}

// strike adds a test case for the fault f. The affected brokers are given by rank, where the active controller has
// rank 0.
func (s *series) strike(brokers int, f fault, ranks ...int) {
	name := fmt.Sprintf("%d brokers, %s, rank %d", brokers, f.name, ranks[0])
	if len(ranks) > 1 {
		name += fmt.Sprint(" to ", ranks[1])
	}
	s.run(name, func(t *testing.T) outcome {
		s := newStage(t, newNetwork(t, brokers, 0, 0))
		s.survive(f, ranks)
		return s.end()
	})
}

func (s *stage) survive(f fault, ranks []int) {
	var ends []kafka.BrokerID
	var hit []*cluster.Node
	nodes := s.byRank()
	for _, rank := range ranks {
		ends, hit = append(ends, nodes[rank].ID), append(hit, nodes[rank])
	}
	sound := s.Others(ends...)
	s.t.Logf("the controller is broker %d, and the fault hits %v", nodes[0].ID, ends)

	f.strike(s.network, ends)
	struck := time.Now()
	s.outcome.Resumed = s.mustWrite("after the fault", writeWithFranz, sound[0])
	s.healthNames(sound[0], s.linksOf(ends))
	time.Sleep(time.Until(struck.Add(actedAfter)))
	s.mustWrite("after the controller has acted", writeWithKcat, sound[0])
	if len(ends) == 1 {
		s.awaitSaid(saysMoved, saysCutOff)
	}

	// Try the unaffected brokers first, because stopping one of them is what can do harm.
	stopping := s.firstThatMayStop(sound[0], slices.Concat(sound, hit))
	if stopping == nil && len(ends) == 1 {
		s.t.Error("can-stop forbids the stop of the broker that loses large packets")
	}
	if stopping == nil {
		return
	}
	must(s.t, stopping.Stop(waitTimeout))
	s.outcome.Stopped = true
	left := s.Others(append(ends, stopping.ID)...)
	if len(left) == 0 {
		s.t.Fatalf("can-stop has allowed the stop of broker %d, the only way between the others", stopping.ID)
	}
	s.mustWrite(fmt.Sprint("after the stop of broker ", stopping.ID), writeWithFranz, left[0])
}

// linksOf returns the peer link between two brokers, or all peer links of a single broker.
func (s *stage) linksOf(ends []kafka.BrokerID) (links []string) {
	if len(ends) == 2 {
		return []string{reach.PairOf(ends[0], ends[1]).String()}
	}
	for _, other := range s.Others(ends[0]) {
		links = append(links, reach.PairOf(ends[0], other.ID).String())
	}
	return links
}

func (s *stage) awaitSaid(each ...string) {
	s.t.Helper()
	deadline := time.Now().Add(rig.Limit(resumesWithin))
	for _, words := range each {
		for !slices.ContainsFunc(s.Nodes, func(n *cluster.Node) bool { return len(n.Said(words)) > 0 }) {
			if time.Now().After(deadline) {
				s.t.Fatalf("nobody says %q\n%s", words, s.Tails(3000))
			}
			time.Sleep(200 * time.Millisecond)
		}
	}
}

func TestPoorLinksAreLeftAlone(t *testing.T) {
	const roundTrip, watched = 80 * time.Millisecond, time.Minute
	const resent = 200 * time.Millisecond // TCP's minimum retransmission timeout
	s := newSeries(t, "a tenth of all packets is lost, or one site is 80 ms away")
	for _, brokers := range []int{3, 5} {
		s.run(fmt.Sprint(brokers, " brokers lose a tenth"), func(t *testing.T) outcome {
			s := newStage(t, newNetwork(t, brokers, 0, 0))
			s.network.dropEverywhere(10)
			time.Sleep(watched)
			must(t, s.load.WaitAcks(10, waitTimeout))
			if longest, _ := s.load.Longest(); longest < resent {
				t.Errorf("the longest write takes %v: no packet is lost", longest)
			}
			s.nobodySaid(saysMoved, saysCutOff)
			return s.end()
		})
	}
	distant := func(name string, brokers, far int, set ...string) {
		s.run(name, func(t *testing.T) outcome {
			s := newStage(t, newNetwork(t, brokers, far, roundTrip), set...)
			time.Sleep(watched)
			if took, ok := s.load.Median(); !ok || took < roundTrip {
				t.Errorf("the median write takes %v: the site is not distant", took)
			}
			s.awaitHealthy()
			s.nobodySaid(saysMoved, "broker demoted")
			return s.end()
		})
	}
	distant("two of five are distant", 5, 2)
	distant("one of three is distant", 3, 1, "slow.broker.ms=500")
}
