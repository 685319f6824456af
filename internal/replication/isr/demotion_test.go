package isr

import (
	"slices"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
)

func (r *rig) demoted(d Demotion, epoch kafka.PartitionEpoch, isr ...kafka.BrokerID) Effects {
	return r.l.Changed(Change{PartitionEpoch: epoch, Replicas: ids(0, 1, 2), ISR: isr, Candidates: candidates(7, 0, 1, 2),
		MinISR: r.l.minISR, Demotion: &d}, r.s)
}

// wrongDemotions enumerates the states of four replicas, of which the last is demoted. It counts the states in
// which that replica is removed from the ISR although it is needed, or kept although it is not.
func wrongDemotions(mutant Mutant) (wrong int) {
	subsets := [][]kafka.BrokerID{{}, {1}, {2}, {1, 2}}
	for state := range 4 * 4 * 4 * 4 * 2 {
		isr, live, going := subsets[state&3], subsets[state>>2&3], subsets[state>>4&3]
		minISR, kept := 1+state>>6&3, state>>8 == 1
		l := NewLeader(Term{Replicas: ids(0, 1, 2, 3), ISR: append(ids(0, 3), isr...), MinISR: minISR, LagMax: lagMax, Now: now,
			Candidates: candidates(7, append(ids(0, 3), live...)...), Demotion: &Demotion{Broker: 3, Kept: kept, Departing: going}})
		l.Tick(now)
		l.Bend(mutant)
		stay := 1
		for _, id := range isr {
			if slices.Contains(live, id) && !slices.Contains(going, id) {
				stay++
			}
		}
		if needed := kept || stay < minISR || stay < 2; needed != l.replica(3).proposed {
			wrong++
		}
	}
	return wrong
}

func TestDemotion_LeavesEnoughCopies(t *testing.T) {
	if wrong, ofMutant := wrongDemotions(func(*Leader) {}), wrongDemotions(SpareAlways); wrong > 0 || ofMutant == 0 {
		t.Errorf("%d states are wrong, and %d of the mutant's", wrong, ofMutant)
	}
}

func TestDemotion_IsWaitedForUntilItHasLeft(t *testing.T) {
	r, d := newRig(t, 2, 0, 1, 2), Demotion{Broker: 2}
	r.wantProposal(r.demoted(d, 5, 0, 1, 2), 0, 1)
	r.append(12)
	r.follow(1)
	r.wantHighWatermark(10)
	r.demoted(d, 6, 0, 1)
	r.wantHighWatermark(12)
	r.wantProposal(r.follow(2))
	if !r.l.IsIdle(r.s) {
		t.Error("an idle partition costs work")
	}
	r.wantProposal(r.demoted(d, 7, 0), 0, 1, 2)
}

func TestDemotion_JoinsFromFurtherBehind(t *testing.T) {
	r := newRig(t, 2, 0, 1)
	r.demoted(Demotion{Broker: 2}, 5, 0, 1)
	r.follow(2)
	r.append(12)
	r.follow(1)
	r.pass(2 * time.Second)
	r.wantProposal(r.demoted(Demotion{Broker: 2, Departing: ids(1)}, 5, 0, 1))
	r.append(14)
	r.follow(1)
	r.wantHighWatermark(12)
	r.pass(time.Second + time.Millisecond)
	r.wantProposal(r.report(2, 12), 0, 1, 2)
}

func TestDemotion_TakesThePlaceOfOneThatLags(t *testing.T) {
	r := newRig(t, 2, 0, 1)
	r.demoted(Demotion{Broker: 2}, 5, 0, 1)
	r.append(12)
	r.wantProposal(r.follow(2))
	r.pass(lagMax + time.Second)
	r.wantProposal(r.l.Tick(r.s), 0, 2)
}
