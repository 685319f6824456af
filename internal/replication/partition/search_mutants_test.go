package partition_test

import (
	"slices"
	"testing"

	"holdfast/internal/replication/partition"
)

// mutant is a rule that is broken on purpose: in the partition by Faults, or in the search's brokers by its name.
type mutant struct {
	name string
	partition.Faults
	// refutedBy is a sequence that the search has found with the flag -mutant, and kind is the kind of its finding.
	refutedBy, kind string
}

const (
	believesProposal         = "a leader takes its proposal for the ISR"
	believesAnyRefusal       = "a leader takes the refusal of a repeated proposal for the outcome of the first"
	believesLateResponse     = "a response of an earlier epoch counts for the present one"
	reportsFlushEarly        = "a flush is reported before it happens"
	electsAnybody            = "the controller elects a replica outside the ISR"
	acknowledgesByOffset     = "an acknowledgement depends only on the offset"
	truncatesToHighWatermark = "a replica truncates to its high watermark when it starts"
	checksOwnSequences       = "the broker's own batches need sequence numbers"
)

var mutants = []mutant{
	{name: believesProposal},
	{name: believesAnyRefusal},
	{name: believesLateResponse},
	{name: reportsFlushEarly},
	{name: electsAnybody},
	{name: acknowledgesByOffset},
	{name: truncatesToHighWatermark},
	{name: checksOwnSequences},
	{name: "a follower reports what it has not flushed", Faults: partition.Faults{ReportUnsynced: true}},
	{name: "a follower reports what it has not matched", Faults: partition.Faults{ReportUnmatched: true}},
	{name: "a full leader refuses markers", Faults: partition.Faults{MarkersNeedSpace: true}},
	{name: "a full follower refuses markers", Faults: partition.Faults{CopiesNeedSpace: true}},
	{name: "a read_committed fetch waits for the high watermark", Faults: partition.Faults{AwaitsHighWatermark: true}},
	{name: "a trim passes an open transaction", Faults: partition.Faults{TrimsOpen: true}},
	{name: "a follower saves nothing that a blind leader lacks", Faults: partition.Faults{CutsInSilence: true}},
	{name: "a follower ignores missed tombstones", Faults: partition.Faults{ForgetReaped: true}},
}

func mutantNamed(t *testing.T, name string) mutant {
	i := slices.IndexFunc(mutants, func(m mutant) bool { return m.name == name })
	switch {
	case name == "":
		return mutant{}
	case i < 0:
		t.Fatalf("there is no mutant %q", name)
	}
	return mutants[i]
}
