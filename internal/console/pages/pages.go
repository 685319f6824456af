// Package pages puts the whole console together.
package pages

import (
	"holdfast/internal/console"
	"holdfast/internal/console/accountpages"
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
	"holdfast/internal/ops/decode/registry"
)

// All are all pages of the console, with the cluster's own schema registry.
func All() []console.Family { return With(nil) }

// With are all pages, which decode records through another registry. It may be nil.
func With(schemas *registry.Client) []console.Family {
	return []console.Family{
		topicpages.Pages(),
		grouppages.Pages(),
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
