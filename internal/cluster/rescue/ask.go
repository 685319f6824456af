package rescue

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/cluster/rescue/survivor"
	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
)

// askTimeout limits one attempt to query an address, after the lookup of its name.
const askTimeout = 5 * time.Second

// Ask checks whether the cluster is still running, by querying every broker address in this directory's metadata.
// That includes this broker's own address, because the directory may be a copy. `secrets` are the candidates for
// the brokers' shared secret.
//
// The result has one Answer per broker, in id order. These are followed by the answers of those `bootstrap`
// addresses at which the cluster replied, because all voters may have changed since this broker left.
func (d *Directory) Ask(ctx context.Context, secrets []auth.Secret, bootstrap ...string) []survivor.Answer {
	if len(secrets) == 0 {
		secrets = []auth.Secret{auth.NewSecret(d.o.Env.Rand)} // Even a wrong secret reveals whether a broker is running.
	}
	brokers := d.remains.Image.Brokers()
	answers := make([]survivor.Answer, len(brokers)+len(bootstrap))
	parallel.Each(len(answers), len(answers), func(i int) {
		if i >= len(brokers) {
			answers[i] = d.askWithAny(ctx, bootstrap[i-len(brokers)], secrets)
			return
		}
		b := brokers[i]
		found := make([]survivor.Answer, len(b.Endpoints))
		parallel.Each(len(found), len(found), func(n int) {
			found[n] = d.askWithAny(ctx, config.Endpoint{Host: b.Endpoints[n].Host, Port: int(b.Endpoints[n].Port)}.String(), secrets)
		})
		for n, a := range found {
			if n == 0 || a.State > answers[i].State {
				answers[i] = a
			}
		}
		answers[i].Broker = b.ID
	})
	more := slices.DeleteFunc(answers[len(brokers):], func(a survivor.Answer) bool { return a.State == survivor.Silent })
	return answers[:len(brokers)+len(more)]
}

func (d *Directory) askWithAny(ctx context.Context, address string, secrets []auth.Secret) (a survivor.Answer) {
	for _, secret := range secrets {
		if a = d.askAt(ctx, address, secret); a.State != survivor.Locked && a.State != survivor.Refuses {
			break
		}
	}
	return a
}

func (d *Directory) askAt(ctx context.Context, address string, secret auth.Secret) survivor.Answer {
	id := d.Identity()
	self := auth.Identity{Broker: peer.CommandID, Cluster: id.ClusterID, Founding: id.Founding}
	peers := peer.New(peer.Options{Env: d.o.Env, Log: d.o.Log, Secret: func() auth.Secret { return secret },
		Self: func() auth.Identity { return self }})
	defer peers.Close()
	peers.AwaitLookup(ctx, address)
	ctx, cancel := clock.Within(ctx, d.o.Env.Clock, askTimeout)
	defer cancel()

	a := survivor.Answer{Broker: kafka.NoBroker, Address: address}
	probe, who := wire.NewFoundingProbeRequest(), wire.NewFoundingProbeResponse()
	err := peers.At(address).Do(ctx, wire.KeyFoundingProbe, 0, &probe, &who)
	refused, isRefusal := errors.AsType[*auth.RefusedError](err)
	switch {
	case isRefusal && refused.Founding.Number() > id.Founding.Number():
		a.State, a.Founding = survivor.Recovered, refused.Founding
	case isRefusal && refused.Code == kafka.ErrSaslAuthenticationFailed:
		a.State = survivor.Locked
	case isRefusal && refused.Code != auth.ErrLeftBehind && !isForeign(refused, id.ClusterID): // An unknown refusal counts, too.
		a.State, a.Reason = survivor.Refuses, refused.Reason
	case err == nil && who.State.ClusterID == id.ClusterID:
		voter := quorum.Voter{Node: kafka.BrokerID(who.State.BrokerID), Directory: who.State.DirectoryID}
		a.Broker = voter.Node
		a.State, a.Leader = whoLeads(ctx, peers, voter.Node)
		if d.mayVote(voter) {
			a.Vote = voter.Directory
		}
	}
	return a
}

// isForeign reports whether a refusal came from a different cluster, which a recovery cannot harm. The error code
// is the same as for another founding (recovery generation) of this cluster, and brokers up to version 0.3
// distinguish the two only in the message text. An unrecognized message counts as coming from this cluster.
func isForeign(refused *auth.RefusedError, own kafka.ClusterID) bool {
	if !refused.Cluster.IsZero() {
		return refused.Cluster != own
	}
	return strings.Contains(refused.Reason, "belongs to cluster "+own.String()+", and this is broker ")
}

// mayVote reports whether the data directory `v` belongs to a voter of the metadata quorum. If the voter set was
// being changed, any registered directory may.
func (d *Directory) mayVote(v quorum.Voter) bool {
	if d.remains.Voters != nil {
		return slices.Contains(d.remains.Voters, v)
	}
	b := d.remains.Image.Broker(v.Node)
	return b != nil && b.HasDirectory(v.Directory)
}

func whoLeads(ctx context.Context, peers *peer.Peers, broker kafka.BrokerID) (survivor.State, kafka.BrokerID) {
	_, err := quorum.ConfirmAt(ctx, peers.Members(nil), broker)
	other, doesNotLead := errors.AsType[*quorum.NotLeaderError](err)
	switch {
	case err == nil:
		return survivor.Leads, broker
	case errors.Is(err, kafka.ErrBrokerNotAvailable):
		return survivor.Waiting, kafka.NoBroker
	case doesNotLead && other.Leader == kafka.NoBroker:
		return survivor.Leaderless, kafka.NoBroker
	case doesNotLead:
		return survivor.Follows, other.Leader
	}
	// Only a quorum leader times out or fails in other ways. A leader without a majority would step down in time.
	return survivor.Follows, broker
}
