// Package pages lists all page sets of the web console, for the code that creates a console.Console.
package pages

import (
	"holdfast/internal/console"
	"holdfast/internal/console/accountpages"
	"holdfast/internal/console/dialog"
	"holdfast/internal/console/grouppages"
	"holdfast/internal/console/movepages"
	"holdfast/internal/console/overview"
	"holdfast/internal/console/planpages"
	"holdfast/internal/console/producerpages"
	"holdfast/internal/console/recordpages"
	"holdfast/internal/console/schemapages"
	"holdfast/internal/console/topicpages"
	"holdfast/internal/console/txnpages"
	"holdfast/internal/console/userpages"
	"holdfast/internal/ops/decode/schemalookup"
)

// All returns all page sets of the console. Records are decoded with the cluster's own schema registry.
func All() []console.PageSet { return With(nil) }

// With returns all page sets of the console, decoding records with the external schema registry `schemas`. If
// `schemas` is nil, the cluster's own registry is used.
func With(schemas *schemalookup.Client) []console.PageSet {
	return []console.PageSet{
		topicpages.Pages(),
		grouppages.Pages(),
		dialog.Style(),
		planpages.Pages(),
		recordpages.With(schemas),
		producerpages.Pages(),
		schemapages.Pages(),
		accountpages.Pages(),
		txnpages.Pages(),
		userpages.Pages(),
		movepages.Pages(),
		overview.Pages(),
	}
}
