package health

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/ops"
	"holdfast/internal/serving/report"
)

// LossLedger returns the loss ledger entries from the broker with the newest metadata. `name` is what error
// messages call the cluster.
func LossLedger(ctx context.Context, endpoints []ops.Door, name string) ([]report.Incident, error) {
	var newest *report.LossLedger
	var silent []string
	for _, r := range ops.ReadEach(ctx, endpoints, report.LossesRoute) {
		switch {
		case r.Err != nil && r.From.Older:
			silent = append(silent, fmt.Sprintf("broker %d: it runs an older version, which has none", r.From.Broker))
		case r.Err != nil:
			silent = append(silent, fmt.Sprintf("broker %d: %v", r.From.Broker, r.Err))
		case newest == nil || r.Value.Offset > newest.Offset:
			newest = &r.Value
		}
	}
	slices.Sort(silent)
	switch {
	case newest == nil:
		return nil, fmt.Errorf("no broker of %s has shown the loss ledger: %s", name,
			cmp.Or(strings.Join(silent, "; "), "this command is for clusters of Holdfast"))
	case !newest.Kept: // Return an error, because an empty list would claim that nothing was lost.
		return nil, fmt.Errorf("%s keeps no loss ledger yet: when every broker runs this version, run `holdfast cluster upgrade`", name)
	}
	return newest.Entries, nil
}
