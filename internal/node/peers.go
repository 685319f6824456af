package node

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/cluster/lifecycle/founding"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
	"holdfast/internal/serving/api"
)

const controlPurpose = peer.Control

// present are the parts that other brokers reach, once they are there.
type present struct {
	quorum *quorum.Quorum
	life   *lifecycle.Lifecycle
}

// identity is who this broker is to others.
func (n *Node) identity() auth.Identity {
	s := n.founder.State()
	who := auth.Identity{Broker: s.Broker}
	if s.IsMember() {
		who.Cluster, who.Founding = s.ClusterID, s.Founding
	}
	return who
}

// connect makes the ways to other brokers and the door for them. Nothing is said
// yet.
func (n *Node) connect() (err error) {
	c := n.o.Config
	ports := make([]int, len(n.bound))
	for i, b := range n.bound {
		ports[i] = b.Advertised.Port
	}
	n.own = lifecycle.OwnAddresses(c.Listeners, ports)
	n.founder, err = lifecycle.NewFounder(lifecycle.FounderOptions{Env: n.o.Env, Log: n.o.Log, Directory: n.dir, Config: c,
		Level: n.o.Level, Own: n.own, Ask: n.askAddress})
	if err != nil {
		return err
	}
	n.encryption.PlainProbes = n.o.PlainProbes
	n.peers = peer.New(peer.Options{Env: n.o.Env, Log: n.o.Log, Secret: n.secretNow, Self: n.identity, Trusted: c.NetworkTrusted,
		Epoch: n.epochOf, Lost: n.lost, Met: n.met, LeftBehind: n.leftBehind, Troubled: n.suspectLink, Encryption: &n.encryption,
		Greeted: func(nonce auth.Nonce) bool { return n.door.Greeted(nonce) }, Greets: func(nonce auth.Nonce) { n.door.Greets(nonce) }})
	n.peers.Name(slices.DeleteFunc(founding.Canonical(c.Bootstrap), func(a string) bool { return slices.Contains(n.own, a) }))
	n.door = api.NewDoor(api.DoorOptions{Self: n.identity, Secret: n.secretNow, Trusted: c.NetworkTrusted,
		Rand: n.o.Env.Rand, Log: n.o.Log, Services: n.services(), Proven: n.proven, Arrived: n.arrived, Encryption: &n.encryption})
	return nil
}

func (n *Node) askAddress(ctx context.Context, address string, q *wire.FoundingProbeRequest, r *wire.FoundingProbeResponse) error {
	return n.peers.At(address).Do(ctx, wire.KeyFoundingProbe, 0, q, r)
}

// epochOf is the broker epoch that the metadata here gives a broker.
func (n *Node) epochOf(id kafka.BrokerID) kafka.BrokerEpoch {
	if p := n.present.Load(); p != nil {
		if b := p.quorum.Image().Broker(id); b != nil {
			return b.Epoch
		}
	}
	return -1
}

// brokerEpoch is this incarnation's own.
func (n *Node) brokerEpoch() kafka.BrokerEpoch {
	if p := n.present.Load(); p != nil {
		return p.life.Epoch()
	}
	return -1
}

func (n *Node) lost(loss peer.Loss) {
	if p := n.present.Load(); p != nil {
		p.life.Lost(loss)
	}
}

// arrived is called for each connection that has proved the broker secret.
func (n *Node) arrived(who auth.Identity, remote string) {
	n.founder.NoteContact(who)
	n.noteArrival(who.Broker, remote)
}

// proven hears that another broker has connected and proved itself.
func (n *Node) proven(id kafka.BrokerID) {
	n.peers.Heard(id)
	n.met(id)
}

// met hears that there is a connection to or from another broker.
func (n *Node) met(kafka.BrokerID) {
	if p := n.present.Load(); p != nil {
		p.quorum.Met()
	}
}

// leftBehind hears that the cluster was founded anew without this broker, which may have
// run all the time: two that were cut off are a majority of what was.
func (n *Node) leftBehind(address string, refused *auth.RefusedError) {
	if p := n.present.Load(); p != nil {
		p.life.Refused(n.refusedBy(&lifecycle.ForeignClusterError{Own: n.identity().Cluster, Address: address, Says: refused.Reason, Founding: refused.Founding}))
	}
}

func (n *Node) refusedBy(e *lifecycle.ForeignClusterError) error {
	return fmt.Errorf("data directory %s: %w", n.o.DataDir, e)
}

func (n *Node) led(leading bool, term kafka.LeaderEpoch) {
	if p := n.present.Load(); p != nil {
		p.life.Led(leading, term)
	}
}

// locateAll follows the addresses of brokers.
func (n *Node) locateAll(delta meta.Delta, image *meta.Image) {
	for _, id := range delta.Brokers() {
		if b := image.Broker(id); b != nil {
			n.locate(b)
		} else {
			n.peers.SetAddress(id, "")
		}
	}
}

func (n *Node) locate(b *meta.Broker) { n.peers.SetAddress(b.ID, n.addressOf(b)) }

// addressOf is where other brokers reach b, empty for a founder that has not come yet.
func (n *Node) addressOf(b *meta.Broker) string {
	if len(b.Endpoints) == 0 {
		return ""
	}
	e, ok := b.Endpoint(n.o.Config.InterBrokerListener)
	if !ok {
		e = b.Endpoints[0]
	}
	return config.Endpoint{Host: e.Host, Port: int(e.Port)}.String()
}

// services are what other brokers reach before the API is open, and beside it.
func (n *Node) services() api.Services {
	return api.Services{
		Relay: n.peers.Relay,
		Probe: func(from auth.Identity, q *wire.FoundingProbeRequest) *wire.FoundingProbeResponse {
			if peer.IsProbe(q) {
				return peer.AnswerProbe(q, n.ownLink(from.Broker))
			}
			if q.RequestsCluster {
				return n.answerClusterRequest(from, q)
			}
			if own := n.identity(); !own.Cluster.IsZero() && from.Cluster == own.Cluster && len(q.State.Addresses) > 0 {
				n.peers.Told(from.Broker, q.State.Addresses[:min(len(q.State.Addresses), founding.AddressesMax)])
			}
			return n.founder.Probe(from, q)
		},
		Raft: func(_ auth.Identity, message []byte) error {
			if p := n.present.Load(); p != nil {
				return p.quorum.Receive(message)
			}
			return nil // as a network that loses it
		},
		Recall: func(ctx context.Context, question []byte) ([]byte, error) {
			if p := n.present.Load(); p != nil {
				return p.quorum.Recall(ctx, question)
			}
			return nil, kafka.ErrBrokerNotAvailable
		},
		Submit: func(ctx context.Context, command []byte) ([]byte, error) {
			p := n.present.Load()
			if p == nil {
				return nil, &quorum.NotLeaderError{Leader: kafka.NoBroker}
			}
			select {
			case <-p.quorum.Stopped(): // it would tell the role that it had last
				return nil, kafka.ErrBrokerNotAvailable
			default:
				return p.quorum.SubmitEncoded(ctx, command)
			}
		},
		Pull: func(ctx context.Context, from kafka.Offset, maxBytes int) (quorum.Pulled, error) {
			p := n.present.Load()
			if p == nil {
				return quorum.Pulled{}, &quorum.NotLeaderError{Leader: kafka.NoBroker}
			}
			return p.quorum.Pull(ctx, from, maxBytes)
		},
		Heartbeat: func(ctx context.Context, from auth.Identity, q *wire.ReportHeartbeatRequest) *wire.ReportHeartbeatResponse {
			if p := n.present.Load(); p != nil {
				n.noteHeartbeat(from.Broker, p.quorum.Image())
				return p.life.Heartbeat(ctx, from, q)
			}
			out := wire.NewReportHeartbeatResponse()
			out.ErrorCode = int16(kafka.ErrNotController)
			return &out
		},
		Dead: func(ctx context.Context, from auth.Identity, q *wire.ReportDeadRequest) *wire.ReportDeadResponse {
			if p := n.present.Load(); p != nil {
				return p.life.Dead(ctx, from, q)
			}
			out := wire.NewReportDeadResponse()
			out.ErrorCode = int16(kafka.ErrNotController)
			return &out
		},
	}
}

// answerClusterRequest answers lifecycle.RequestCluster.
func (n *Node) answerClusterRequest(from auth.Identity, q *wire.FoundingProbeRequest) *wire.FoundingProbeResponse {
	out := n.founder.Probe(from, q)
	before := n.founder.NoteRequest()
	if refusal := before.Refusal(); refusal != "" {
		out.ErrorCode, out.ErrorMessage = int16(kafka.ErrInconsistentClusterID), &refusal
		return out
	}
	if before.WaitsIfAlone && !before.IsRequested {
		return out // The stored reason to wait is outdated now.
	}
	if reason := n.waits.Load(); reason != nil {
		out.WaitsFor = *reason
	}
	return out
}

// others are the other brokers as lifecycle sees them.
type others struct {
	*peer.Peers
}

func (n *Node) others() lifecycle.Peers {
	return others{n.peers}
}

// Do implements lifecycle.Peers.
func (o others) Do(ctx context.Context, broker kafka.BrokerID, key kafka.APIKey, request, response wire.Message) error {
	return o.For(broker, peer.Control).Do(ctx, key, 0, request, response)
}

// Beat implements lifecycle.Peers.
func (o others) Beat(ctx context.Context, broker kafka.BrokerID, key kafka.APIKey, request, response wire.Message) error {
	return o.For(broker, peer.Heartbeat).Do(ctx, key, 0, request, response)
}

// Reached implements lifecycle.Peers.
func (o others) Reached(broker kafka.BrokerID) { o.Heard(broker) }

// forward asks another broker what a client has asked this one.
func (n *Node) forward(ctx context.Context, to kafka.BrokerID, version int16, request, response wire.Message) error {
	return n.peers.For(to, peer.Command).Do(ctx, request.Key(), version, request, response)
}

// memberCount is how many brokers and controllers the cluster has; 0 before that is known.
func (n *Node) memberCount() int {
	if p := n.present.Load(); p != nil {
		return len(p.quorum.Image().Brokers())
	}
	return 0
}
