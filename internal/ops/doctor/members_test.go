package doctor

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/verdict"
)

func TestMembers_KnowWhoseDirectoryDoesNotLast(t *testing.T) {
	for check, want := range map[verdict.Check]bool{
		{Name: "file system", OK: true, Reason: "any words", Cause: verdict.TemporaryDirectory}: true,
		{Name: "unsafe setting", OK: true, Reason: "/tmp/a is a temporary directory"}:           true, // an older broker
		{Name: "unsafe setting", OK: true, Reason: "durability=page-cache"}:                     false,
	} {
		seen := &verdict.Cluster{Brokers: []verdict.Broker{{Checks: []verdict.Check{check}}}}
		if got := members(seen, kadm.Metadata{})[0].Temporary; got != want {
			t.Errorf("%+v: %t", check, got)
		}
	}
}
