package node

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

func TestMissingListeners(t *testing.T) {
	broker := func(id kafka.BrokerID, role kafka.Role, fenced bool, listeners ...string) *meta.Broker {
		b := &meta.Broker{ID: id, Epoch: meta.EpochOfEntry, Role: role, Fenced: fenced}
		for _, l := range listeners {
			b.Endpoints = append(b.Endpoints, meta.Endpoint{Listener: l, Host: "h", Port: 1})
		}
		return b
	}
	image, _, err := meta.Empty().Apply(1, []meta.Record{
		&meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: meta.FeatureLevelMax},
		broker(1, kafka.RoleBoth, false, "IN"), broker(2, kafka.RoleBoth, false, "IN", "SSL"),
		broker(3, kafka.RoleBoth, true, "GONE"), broker(4, kafka.RoleController, false, "IN"),
	})
	if err != nil {
		t.Fatal(err)
	}
	for id, want := range map[kafka.BrokerID]string{1: "(SSL)", 2: "", 4: "", 9: ""} {
		if got := missingListeners(image, id); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("broker %d: %q, want %q", id, got, want)
		}
	}
}

// A listener that other machines can reach and that does not authenticate clients must produce a warning.
func TestOpenListeners(t *testing.T) {
	certified := &config.TLS{ClientAuth: config.ClientAuthRequired}
	for _, x := range []struct {
		listener config.Listener
		bound    string
		open     bool
	}{
		{config.Listener{Protocol: "PLAINTEXT"}, "127.0.0.1:9092", false},
		{config.Listener{Protocol: "PLAINTEXT"}, "[::1]:9092", false},
		{config.Listener{Protocol: "PLAINTEXT"}, "[::]:9092", true},
		{config.Listener{Protocol: "PLAINTEXT"}, "10.0.0.1:9092", true},
		{config.Listener{Protocol: "SASL_PLAINTEXT"}, "[::]:9092", false},
		{config.Listener{Protocol: "SASL_SSL", TLS: &config.TLS{}}, "[::]:9092", false},
		{config.Listener{Protocol: "SSL", TLS: &config.TLS{ClientAuth: config.ClientAuthRequested}}, "[::]:9092", true},
		{config.Listener{Protocol: "SSL", TLS: certified}, "[::]:9092", false},
	} {
		for mode, means := range map[string]string{config.SecurityOff: "delete everything", config.SecurityObserve: "delete everything",
			config.SecurityEnforce: "User:ANONYMOUS"} {
			got := openListeners([]config.Listener{x.listener}, []Bound{{Address: x.bound}}, mode)
			if (len(got) > 0) != x.open || x.open && (!strings.Contains(got[0], means) || !strings.Contains(got[0], x.bound)) {
				t.Errorf("%s at %s, %s: %q", x.listener.Protocol, x.bound, mode, got)
			}
		}
	}
}
