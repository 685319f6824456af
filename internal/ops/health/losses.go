package health

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/report"
)

// LossLedger returns the loss ledger entries from the broker with the newest metadata. `name` is what error
// messages call the cluster.
func LossLedger(ctx context.Context, endpoints []ops.Door, name string) ([]report.Incident, error) {
	var newest *report.LossLedger
	var silent []string
	for _, r := range ops.ReadEach(ctx, endpoints, report.LossesRoute) {
		switch {
		case r.Err != nil:
			silent = append(silent, fmt.Sprintf("broker %d: %v", r.From.Broker, r.Err))
		case newest == nil || r.Value.Offset > newest.Offset:
			newest = &r.Value
		}
	}
	slices.Sort(silent)
	if newest == nil {
		return nil, fmt.Errorf("no broker of %s has shown the loss ledger: %s", name,
			cmp.Or(strings.Join(silent, "; "), "this command is for clusters of Holdfast"))
	}
	return newest.Entries, nil
}

// AcceptLosses accepts the entries of the loss ledger that have these numbers.
func AcceptLosses(ctx context.Context, to kmsg.Requestor, numbers []int64, reason string) error {
	q := kmsg.NewPtrElectLeadersRequest()
	q.ElectionType, q.TimeoutMillis = wire.ElectionAccept, int32(ops.RequestTimeout/time.Millisecond)
	q.Topics = []kmsg.ElectLeadersRequestTopic{} // A null topic list would mean all partitions.
	// In Kafka's compact encoding, arrays and strings begin with their length plus one.
	list := binary.AppendUvarint(nil, uint64(len(numbers))+1)
	for _, n := range numbers {
		list = binary.BigEndian.AppendUint64(list, uint64(n))
	}
	q.UnknownTags.Set(wire.AcceptLossesTag, list)
	q.UnknownTags.Set(wire.AcceptReasonTag, append(binary.AppendUvarint(nil, uint64(len(reason))+1), reason...))
	answer, err := q.RequestWith(ctx, to)
	if err != nil || answer.ErrorCode == 0 {
		return err
	}
	var told wire.ElectLeadersResponse
	if err := told.Decode(answer.AppendTo(nil), answer.Version); err != nil {
		return err
	}
	return errors.New(display.Detailed(kerr.ErrorForCode(answer.ErrorCode), told.Message))
}
