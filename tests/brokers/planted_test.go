//go:build faults

package brokers_test

import (
	"testing"
)

// TestNode_CrashTestSeesPlantedFaults: in a build that can plant them, the crash
// test notices each one.
func TestNode_CrashTestSeesPlantedFaults(t *testing.T) {
	for _, fault := range []string{"ack-before-write", "no-fsync", "no-producer-table"} {
		const seeds = 20
		caught := 0
		for seed := range uint64(seeds) {
			bubble(t, func(t *testing.T) {
				if err := (crashPlan{seed: seed, cycles: 3, faults: fault}).run(t); err != nil {
					t.Logf("%s, seed %d: %v", fault, seed, err)
					caught++
				}
			})
		}
		if caught < seeds/4 {
			t.Errorf("%s was noticed in %d of %d runs", fault, caught, seeds)
		}
	}
}

// TestNode_PowerCutsSeeACommitAnsweredTooEarly: the test of committed offsets
// notices the fault that it is there for.
func TestNode_PowerCutsSeeACommitAnsweredTooEarly(t *testing.T) {
	const seeds = 8
	caught := 0
	for seed := range uint64(seeds) {
		bubble(t, func(t *testing.T) {
			if err := (commitPlan{seed: seed, cycles: 2, faults: "commit-early"}).run(t); err != nil {
				t.Logf("seed %d: %v", seed, err)
				caught++
			}
		})
	}
	if caught < seeds/2 {
		t.Errorf("noticed in %d of %d runs", caught, seeds)
	}
}

// TestNode_GroupsSeeACommitAnsweredTooEarly: so does the test of whole groups.
func TestNode_GroupsSeeACommitAnsweredTooEarly(t *testing.T) {
	const seeds = 6
	caught := 0
	for seed := range uint64(seeds) {
		bubble(t, func(t *testing.T) {
			if _, err := (membersPlan{seed: seed, cycles: 12, members: 2, faults: "commit-early"}).run(t); err != nil {
				t.Logf("seed %d: %v", seed, err)
				caught++
			}
		})
	}
	if caught < seeds/2 {
		t.Errorf("noticed in %d of %d runs", caught, seeds)
	}
}

// TestCluster_GroupsSeePlantedFaults: the test of groups in a cluster notices commits that are
// answered too early.
func TestCluster_GroupsSeePlantedFaults(t *testing.T) {
	for _, fault := range []string{"commit-early", "commit-before-high-watermark"} {
		const seeds = 20
		seed, caught := uint64(0), false
		for ; seed < seeds && !caught; seed++ {
			bubble(t, func(t *testing.T) { caught = offsetsUnderFaults(t, seed, fault) != nil })
		}
		if !caught {
			t.Errorf("%s was not noticed in %d runs", fault, seeds)
		}
		t.Logf("%s: run %d", fault, seed)
	}
}
