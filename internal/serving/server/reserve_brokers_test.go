package server_test

import (
	"log/slog"
	"testing"
	"testing/synctest"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
	"holdfast/internal/serving/api"
	"holdfast/internal/serving/server"
)

const fullAddress = "leader:9092"

// fullServer is the listener of broker 0, whose only connection for clients is taken.
type fullServer struct {
	*server.Server
	t       *testing.T
	network *env.Test
	secret  auth.Secret
	peers   []*peer.Peers // peers has the other end of each connection.
}

func identityOf(id kafka.BrokerID) func() auth.Identity {
	return func() auth.Identity { return auth.Identity{Broker: id, Cluster: kafka.ClusterID{1}} }
}

func startFullServer(t *testing.T, open, perIP int) *fullServer {
	s := &fullServer{t: t, network: env.NewTest(1)}
	s.secret = auth.NewSecret(s.network.Rand)
	host, log := s.network.Host("leader", 2), slog.New(slog.DiscardHandler)
	door := api.NewDoor(api.DoorOptions{Self: identityOf(0), Secret: func() auth.Secret { return s.secret }, Rand: host.Rand, Log: log,
		Services: api.Services{Probe: func(auth.Identity, *wire.FoundingProbeRequest) *wire.FoundingProbeResponse {
			return &wire.FoundingProbeResponse{}
		}}})
	limits := server.DefaultLimits()
	limits.Connections, limits.ConnectionsPerIP, limits.BrokerReserve = open, perIP, server.BrokerReserve
	s.Server = server.New(server.Options{Handler: door, Clock: host.Clock, Limits: limits, Log: log})
	t.Cleanup(func() { s.Stop(t.Context()) })
	l, err := host.Net.Listen(fullAddress)
	if err != nil {
		t.Fatal(err)
	}
	s.Serve(server.Listener{Name: "PLAINTEXT", Listener: l})
	return s
}

// connect opens one more connection of a broker, proves it, and leaves it open. All brokers share one address.
func (s *fullServer) connect(id kafka.BrokerID) error {
	p := peer.New(peer.Options{Env: s.network.Host("followers", s.network.Rand.Uint64()).Env, Log: slog.New(slog.DiscardHandler),
		Secret: func() auth.Secret { return s.secret }, Self: identityOf(id)})
	s.t.Cleanup(p.Close)
	s.peers = append(s.peers, p)
	defer synctest.Wait()
	return p.At(fullAddress).Do(s.t.Context(), wire.KeyFoundingProbe, 0, &wire.FoundingProbeRequest{}, &wire.FoundingProbeResponse{})
}

// With 16 CPUs or more, a follower opens eight fetch sessions and several other connections to each leader.
func TestServer_ProvenBrokersLeaveTheReserve(t *testing.T) {
	const followers, each = 8, 12
	for name, limits := range map[string][2]int{"max.connections": {1, 1000}, "max.connections.per.ip": {1000, 1}} {
		synctest.Test(t, func(t *testing.T) {
			s := startFullServer(t, limits[0], limits[1])
			for n := range followers * each {
				if err := s.connect(kafka.BrokerID(1 + n/each)); err != nil {
					t.Fatalf("at %s, connection %d of broker %d: %v", name, 1+n%each, 1+n/each, err)
				}
			}
			if open, _ := s.CountConnections(); open != followers*each {
				t.Errorf("at %s, %d connections are open, want %d", name, open, followers*each)
			}
		})
	}
}

func TestServer_OneBrokersConnectionsBeyondTheLimitAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const bound = 128
		s := startFullServer(t, 1, 1000)
		for n := range 1 + bound + server.BrokerReserve { // The first takes the place of a client.
			if err := s.connect(1); (err == nil) != (n <= bound) {
				t.Fatalf("connection %d: %v", n, err)
			}
		}
		if err := s.connect(2); err != nil {
			t.Errorf("another broker is refused: %v", err)
		}
		s.peers[1].Close()
		synctest.Wait()
		if err := s.connect(1); err != nil {
			t.Errorf("the place of a closed connection is not free: %v", err)
		}
	})
}
