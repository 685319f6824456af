package brokers_test

import "testing"

// guards lists scenarios that each depend on one safety check of backups or mirrors. `run` returns an error if it
// finds damage, and `plants` names the deliberate bugs that must cause such damage.
var guards = []struct {
	name   string
	run    func(t *testing.T, faults string) error
	plants []string
}{
	{"a restore after a cancel", restoreAfterACancel, []string{"half-copy-counts"}},
	{"a restore after a finish", restoreAfterAFinish, []string{"half-copy-counts"}},
	{"a claim with half copies", claimWithHalfCopies, []string{"half-copy-counts"}},
	{"a copy of a running restore", copyOfAHalfCopy(false), []string{"half-copy-counts"}},
	{"a copy of a finished restore", copyOfAHalfCopy(true), []string{"half-copy-counts"}},
	{"a kept point", keptPointStaysWhole, []string{"purge-before-expiry", "sweep-by-newest"}},
	{"an expired point that cannot be deleted", listedPointStaysWhole, []string{"objects-before-points"}},
	{"a listing without the claim", nothingGoesByAnEmptyListing, []string{"listing-without-claim"}},
	{"a former owner", formerOwnerDeletesNothing, []string{"delete-for-any-owner"}},
	{"a claim while a point is stored", displacedPointIsNotAnnounced, []string{"point-without-check"}},
	{"another source on a new connection", newConnectionIsChecked, []string{"connection-unchecked"}},
	{"a check that does not pass", uncheckedMirrorKeepsItsStart, []string{"trim-unchecked"}},
	{"a round that does not end", standbyKeepsUnreadInput, []string{"trim-ahead-of-rounds"}},
}

func TestCopying_Guards(t *testing.T) {
	for _, g := range guards {
		t.Run(g.name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				if err := g.run(t, ""); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
