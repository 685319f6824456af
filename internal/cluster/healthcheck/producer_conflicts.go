package healthcheck

import (
	"fmt"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

// ProducerConflict describes two producers that have used one transactional id at the same time.
type ProducerConflict struct {
	ID string `json:"transactional_id"`
	// Fenced and By name the client id and the host of each producer in the latest conflict, which was AgeMs ago.
	Fenced string `json:"fenced"`
	By     string `json:"by"`
	AgeMs  int64  `json:"age_ms"`
	Count  int    `json:"count"`
}

// Text says what has happened and what to do. It is safe to print.
func (c ProducerConflict) Text() string {
	return fmt.Sprintf("two producers have used the transactional id %q: %s was fenced by %s (%s, last seen %s ago). "+
		"Give each its own transactional.id, or stop one",
		c.ID, shell.Visible(c.Fenced), shell.Visible(c.By), units.Plural(c.Count, "conflict"), units.Millis(c.AgeMs))
}

// conflictChecks warns of producers that keep fencing each other. A single conflict is normal in a deployment that starts
// the new process before it stops the old one.
func (t *Transactions) conflictChecks() (list []finding.Finding) {
	const repeated, listed = 3, 10
	for _, c := range t.Conflicts {
		if c.Count >= repeated && len(list) < listed {
			list = append(list, finding.SharedTransactionalID.Newf(
				"producers with the transactional id %q keep fencing each other. See `%s`",
				c.ID, shell.Holdfast("txn describe", c.ID)))
		}
	}
	return list
}
