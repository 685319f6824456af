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
	{name: believesProposal, refutedBy: "fill:B send:t+ lag", kind: loss},
	{name: believesAnyRefusal, refutedBy: "restart:C deafen:A fetch:C send:p alter alter fetch:B", kind: loss},
	{name: believesLateResponse, refutedBy: "send:t late-response:B elect:C", kind: stuck},
	{name: reportsFlushEarly, refutedBy: "send:p+ blackout:B", kind: loss},
	{name: electsAnybody, refutedBy: "send:nn+ wipe:A restart:B", kind: loss},
	{name: acknowledgesByOffset, refutedBy: "send:p elect:B+ send:n", kind: loss},
	{name: truncatesToHighWatermark, refutedBy: "send:q+ blackout:A", kind: loss},
	{name: checksOwnSequences, refutedBy: "internal send:t", kind: refused},
	{"a follower reports what it has not flushed", partition.Faults{ReportUnsynced: true}, "send:p copy:B copy:C blackout:B", loss},
	{"a follower reports what it has not matched", partition.Faults{ReportUnmatched: true},
		"elect:B send:pp elect:A send:p elect:B+ retain", loss},
	{"a full leader refuses markers", partition.Faults{MarkersNeedSpace: true}, "send:t fill", stuck},
	{"a full follower refuses markers", partition.Faults{CopiesNeedSpace: true}, "send:t+ fill", stuck},
	{"a read_committed fetch waits for the high watermark", partition.Faults{AwaitsHighWatermark: true}, "send:t+ send:nn+", waiting},
	{"a trim passes an open transaction", partition.Faults{TrimsOpen: true}, "send:t+ trim:1", wrong},
	{"a follower saves nothing that a blind leader lacks", partition.Faults{CutsInSilence: true},
		"send:p fetch:B fetch:C blackout:A restore:A", loss},
	{"a follower ignores missed tombstones", partition.Faults{ForgetReaped: true}, "send:p+ kill:C tombstone+ send:q+ reap", wrong},
}

func TestSearch_RefutesMutants(t *testing.T) {
	for _, m := range mutants {
		expect(t, m.name, m, m.refutedBy, m.kind)
		expect(t, "without the mutant: "+m.name, mutant{}, m.refutedBy, "")
	}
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
