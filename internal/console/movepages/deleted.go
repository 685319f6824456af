package movepages

import (
	"net/url"
	"slices"
	"time"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/console"
	"holdfast/internal/serving/report"
)

const deletedEvery = 5 * time.Second

type deletedPage struct {
	response[reassignment.Deletions]
	Topics []deleted
	Pager  console.Pager
}

type deleted struct {
	reassignment.DeletedTopic
	UndeleteURL string
}

func showDeleted(r *console.Request) error {
	got, err := reportOf(r, report.DeletedRoute, deletedEvery)
	if err != nil {
		return err
	}
	page := deletedPage{response: got}
	if got.Value != nil {
		var all []reassignment.DeletedTopic
		for _, t := range slices.Backward(got.Value.Topics) {
			if r.Matches(t.Topic) {
				all = append(all, t)
			}
		}
		all, page.Pager = console.Paginate(r, all)
		for _, t := range all {
			page.Topics = append(page.Topics, deleted{t, undeleteURL(t)})
		}
	}
	return r.Render(console.Page{Title: "Deleted topics", Lead: "They can come back with their records, settings and committed offsets.",
		Section: "/topics", Template: "deleted", Data: page, Live: deletedEvery})
}

// undeleteURL returns the URL of the plan that undeletes a topic. The URL uses the topic id, because several
// deleted topics can share a name. If the name has been reused, the URL opens the form instead, with a different
// name filled in.
func undeleteURL(t reassignment.DeletedTopic) string {
	const nameMax, suffix = 249, "-restored"
	query := url.Values{"id": {t.ID}}
	if t.Reused {
		query.Set("as", t.Topic[:min(len(t.Topic), nameMax-len(suffix))]+suffix)
	} else {
		query.Set("plan", "undelete")
	}
	return "/change/undelete-topic?" + query.Encode()
}
