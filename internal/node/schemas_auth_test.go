package node

import (
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/schemaapi"
)

// The schema registry admits a client without a login only if that client could also use a Kafka listener without one.
// The addresses are only compared; the test opens no connection.
func TestSchemaGate_AdmitsAnonymousClientsOnlyWhereAListenerDoes(t *testing.T) {
	const local, remote = "127.0.0.1:50000", "192.0.2.7:50000"
	for _, c := range []struct {
		name                  string
		protocol, bound, from string
		want                  bool
	}{
		{"a local client, and a plaintext listener on loopback", "PLAINTEXT", "127.0.0.1:9092", local, true},
		{"a remote client, and a plaintext listener on loopback", "PLAINTEXT", "127.0.0.1:9092", remote, false},
		{"a remote client, and a plaintext listener on all interfaces", "PLAINTEXT", "0.0.0.0:9092", remote, true},
		{"a local client, and only SASL listeners", "SASL_PLAINTEXT", "127.0.0.1:9092", local, false},
		{"a remote client, and only SASL listeners", "SASL_PLAINTEXT", "0.0.0.0:9092", remote, false},
	} {
		// The first listener is public and demands a login, so it never admits an anonymous client.
		n := &Node{o: Options{Config: config.Default()}, bound: []Bound{{Address: "0.0.0.0:9093"}, {Address: c.bound}}}
		n.o.Config.Listeners = []config.Listener{{Protocol: "SASL_PLAINTEXT"}, {Protocol: c.protocol}}
		caller, err := schemaAuth{n}.logIn(t.Context(), schemaapi.HTTPCaller{From: c.from})
		if admitted := err == nil; admitted != c.want || admitted && caller.Principal != kafka.Anonymous {
			t.Errorf("%s: got the principal %q and the error %v, want admitted to be %t", c.name, caller.Principal, err, c.want)
		}
	}
}
