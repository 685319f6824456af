package doctor

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/healthcheck"
)

func TestMembers_KnowWhoseDirectoryDoesNotLast(t *testing.T) {
	for check, want := range map[healthcheck.Check]bool{
		{Name: "file system", OK: true, Reason: "any words", Cause: healthcheck.TemporaryDirectory}: true,
		// An older broker reports a temporary directory like this.
		{Name: "unsafe setting", OK: true, Reason: "/tmp/a is a temporary directory"}: true,
		{Name: "unsafe setting", OK: true, Reason: "durability=page-cache"}:           false,
	} {
		seen := &healthcheck.Cluster{Brokers: []healthcheck.Broker{{Checks: []healthcheck.Check{check}}}}
		if got := members(seen, kadm.Metadata{})[0].Temporary; got != want {
			t.Errorf("%+v: %t", check, got)
		}
	}
}
