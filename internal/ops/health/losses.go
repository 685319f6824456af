package health

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/ops"
	"holdfast/internal/serving/admin"
)

// LossLedger returns the loss ledger entries from the broker with the newest metadata. `name` is what error
// messages call the cluster.
func LossLedger(ctx context.Context, endpoints []ops.Door, name string) ([]admin.Incident, error) {
	var newest *admin.LossLedger
	var silent []string
	ops.AskDoors(ctx, endpoints, admin.LossesRoute, func(d ops.Door, body []byte, why string) {
		var ledger admin.LossLedger
		if why != "" && d.Older {
			why = "it runs an older version, which has none"
		}
		if why == "" && (json.Unmarshal(body, &ledger) != nil || ledger.Entries == nil) {
			why = "it answers something else"
		}
		if why != "" {
			silent = append(silent, fmt.Sprintf("broker %d: %s", d.Broker, why))
		} else if newest == nil || ledger.Offset > newest.Offset {
			newest = &ledger
		}
	})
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
