package verdict

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
)

// OpenLosses is a problem until an operator has accepted every loss in the ledger. The broker stays
// ready: taking it out of service would bring no record back.
func OpenLosses(image *meta.Image) Check {
	c := Check{Name: "losses", OK: true}
	if open, places := openIncidents(image, false); open > 0 {
		c.Damage = true
		c.Reason = fmt.Sprintf("acknowledged records were lost, and nobody has accepted it: %d loss(es), in %s. "+
			"`holdfast loss list` shows them, and `holdfast loss accept` ends this message", open, Some(places))
	}
	return c
}

const (
	setAside     = "set aside"
	whatTailsAre = "after all replicas were down at once, followers have set records aside that their leaders lack: %s. " +
		"If no data directory was restored from a backup or snapshot, these were never acknowledged, and nothing is lost. "
)

// OpenTails is only a warning: every power cut of a whole busy cluster leaves such records.
func OpenTails(image *meta.Image) Check {
	c := Check{Name: setAside, OK: true}
	if open, places := openIncidents(image, true); open > 0 {
		c.Reason = fmt.Sprintf(whatTailsAre, Some(places)) + "`holdfast loss list` shows them, and `holdfast loss accept` ends this message"
	}
	return c
}

// UnreportedTails is for those that the ledger does not have, in the directory kept. restored makes it a problem.
func UnreportedTails(image *meta.Image, places []string, restored bool, kept string) Check {
	c := Check{Name: setAside + " here", OK: true, Damage: restored}
	if len(places) == 0 {
		return c
	}
	c.Reason = fmt.Sprintf(whatTailsAre, Some(places))
	if restored {
		c.Reason = fmt.Sprintf("a leader that seems restored from a backup lacks records that may be acknowledged: %s. ", Some(places))
	}
	c.Reason += "They are in " + kept
	if image.FeatureLevel() < meta.LevelKeepsKnown {
		c.Reason += "; move them away to end this message, or run `holdfast cluster upgrade` to get them into the loss ledger"
	}
	return c
}

// openIncidents counts either the open tails or the other open losses, and names their places.
func openIncidents(image *meta.Image, tails bool) (count int64, places []string) {
	for _, x := range image.Losses() {
		if !x.IsOpen() || (x.Cause == meta.TailSetAside) != tails {
			continue
		}
		count += max(1, x.Folded)
		for _, r := range x.Ranges {
			if !slices.Contains(places, r.String()) {
				places = append(places, r.String())
			}
		}
	}
	return count, places
}
