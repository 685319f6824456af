package verdict

import (
	"fmt"

	"holdfast/internal/cluster/meta"
)

// OpenLosses is a problem until an operator has accepted every loss in the ledger. The broker stays
// ready: taking it out of service would bring no record back.
func OpenLosses(image *meta.Image) Check {
	c := Check{Name: "losses", OK: true}
	var places []string
	for _, x := range image.Losses() {
		if x.IsOpen() && len(x.Ranges) > 0 {
			places = append(places, x.Ranges[0].String())
		}
	}
	if open := image.OpenLosses(); open > 0 {
		c.Damage = true
		c.Reason = fmt.Sprintf("acknowledged records were lost, and nobody has accepted it: %d loss(es), in %s. "+
			"`holdfast loss list` shows them, and `holdfast loss accept` ends this message", open, Some(places))
	}
	return c
}
