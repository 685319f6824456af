// Package pages puts the whole console together.
package pages

import (
	"holdfast/internal/console"
	"holdfast/internal/console/grouppages"
	"holdfast/internal/console/movepages"
	"holdfast/internal/console/overview"
	"holdfast/internal/console/planpages"
	"holdfast/internal/console/recordpages"
	"holdfast/internal/console/topicpages"
	"holdfast/internal/console/txnpages"
	"holdfast/internal/console/userpages"
)

// All are all pages of the console.
func All() []console.Family {
	return []console.Family{
		topicpages.Pages(),
		grouppages.Pages(),
		planpages.Pages(),
		recordpages.Pages(),
		txnpages.Pages(),
		userpages.Pages(),
		movepages.Pages(),
		overview.Pages(),
	}
}
