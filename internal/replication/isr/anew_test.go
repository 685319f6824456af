package isr

import "testing"

// A follower that has missed tombstones learns this from the response to its first fetch, and empties its log. That
// first fetch must not get it into the ISR.
func TestLeader_PageCacheForgetsTheFetchOfWhoBeginsAnew(t *testing.T) {
	r := newRig(t, 1, 0)
	r.l.pageCache = true
	r.l.Appended(r.l.end+5, r.s)
	r.wantProposal(r.fetch(1, r.l.end))
	r.wantProposal(r.fetch(1, 0))
	r.wantProposal(r.l.Reported(Report{Replica: 1, Epoch: r.l.replica(1).epoch}, r.s))
	r.wantProposal(r.fetch(1, r.l.end), 0, 1)
}
