package txns

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
)

// OtherIn returns the records that are open in the named partitions as a separate transaction without a
// coordinator. It implements `txn resolve --other`, and fails unless every named partition is Ambiguous.
func (t *Transaction) OtherIn(names []string) (*Transaction, error) {
	other := *t
	other.Coordinator, other.Decision, other.Partitions = -1, "", nil
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		at := slices.IndexFunc(t.Partitions, func(p *Partition) bool { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) == name })
		if at < 0 || !t.Partitions[at].Ambiguous {
			return nil, failure.WithFix(
				fmt.Errorf("--other %s: no other transaction of this producer can be open there", display.Clean(name)),
				"`%s` warns of the partitions where one can.", t.CommandLine("txn describe", false))
		}
		other.Partitions = append(other.Partitions, t.Partitions[at])
	}
	return &other, nil
}

// Refusal returns an error that explains why the transaction cannot be aborted, or cannot be resolved if `resolve`
// is true. `several` is passed to Advice.
func (t *Transaction) Refusal(resolve, several bool) error {
	why := fmt.Sprintf("is not open (%s)", t.State)
	switch {
	case resolve && t.IsInDoubt():
		why = "cannot be resolved yet"
	case resolve:
		why = fmt.Sprintf("is not in doubt (%s)", t.State)
	case t.IsInDoubt():
		why = "is in doubt, and may have been committed"
	case t.State == statePrepareCommit:
		why = "cannot be aborted, because its commit is decided; markers are outstanding for " + t.Where()
	case t.State == statePrepareAbort:
		why = "is being aborted already; markers are outstanding for " + t.Where()
	}
	return failure.WithFix(fmt.Errorf("transaction %s %s", t.Name(), why), "%s", t.Advice(several))
}

func (t *Transaction) Marker(p *Partition, commit bool, coordinatorEpoch int32) kmsg.WriteTxnMarkersRequestMarker {
	m := kmsg.NewWriteTxnMarkersRequestMarker()
	m.ProducerID, m.ProducerEpoch, m.Committed, m.CoordinatorEpoch = t.Producer, t.Epoch, commit, coordinatorEpoch
	m.Topics = []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: p.Topic, Partitions: []int32{p.Partition}}}
	return m
}
