package doctor

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
)

func TestMembers_KnowWhoseDirectoryDoesNotLast(t *testing.T) {
	for kind, want := range map[*finding.Kind]bool{
		finding.VolatileFileSystem: true, finding.TemporaryDirectory: true, finding.UnsafeSetting: false,
	} {
		check := kind.New("any words")
		seen := &healthcheck.Cluster{Brokers: []healthcheck.Broker{{Checks: []finding.Finding{check}}}}
		if got := members(seen, kadm.Metadata{})[0].Temporary; got != want {
			t.Errorf("%+v: %t", check, got)
		}
	}
}
