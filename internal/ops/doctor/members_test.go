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

func TestMembers_ATakenAddressSaysNothingOfTheHost(t *testing.T) {
	seen := &healthcheck.Cluster{Brokers: []healthcheck.Broker{{ID: 3, Address: "b2:9092", Peer: "b2:9092", Impostor: "broker 2"}}}
	if got := members(seen, kadm.Metadata{})[0]; got.Host != "" || got.Unreliable == "" {
		t.Errorf("the host is %q and the doubt %q, want no host, and a doubt", got.Host, got.Unreliable)
	}
}
