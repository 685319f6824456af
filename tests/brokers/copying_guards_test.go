package brokers_test

import "testing"

// guards are scenarios that need one guard of backups or mirrors. Each returns the harm that it finds, and names the planted
// faults that do such harm.
var guards = []struct {
	name   string
	run    func(t *testing.T, faults string) error
	plants []string
}{
	{"a restore after a cancel", restoreAfterACancel, []string{"half-copy-counts"}},
	{"a restore after a finish", restoreAfterAFinish, []string{"half-copy-counts"}},
	{"a claim with half copies", claimWithHalfCopies, []string{"half-copy-counts"}},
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
