package peer

import (
	"context"
	"errors"
	"os"

	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// padding makes a probe message larger than a jumbo frame.
var padding = make([]byte, 10_000)

// Probe tests the link to a broker with a new connection, a large request and a large response. An existing
// connection would prove little, because firewalls leave established connections alone. Each step times out after a
// few seconds. The error describes the step that failed.
func (p *Peers) Probe(ctx context.Context, broker kafka.BrokerID) (reach.Result, error) {
	self := p.o.Self().Broker
	found := func(from, to kafka.BrokerID, s reach.State) reach.Result {
		return reach.Result{Link: reach.Link{From: from, To: to, State: s}}
	}
	l := newLink(p, linkKey{broker: broker, purpose: probing})
	defer context.AfterFunc(ctx, l.end)()
	c, err := l.openProbe(ctx)
	if err != nil {
		return found(self, broker, reach.NoConnection), err
	}
	defer c.fail(ErrClosed)
	if _, err := c.probe(padding, false); err != nil {
		return found(self, broker, stateAfter(err)), err
	}
	theirs, err := c.probe(nil, true)
	switch {
	case err == nil:
		return reach.Result{Link: reach.Link{From: self, To: broker}, Theirs: theirs}, nil
	case stateAfter(err) == reach.LosesLargePackets:
		return found(broker, self, reach.LosesLargePackets), err
	}
	return found(self, broker, reach.NoConnection), err
}

// probeDials is how many connection attempts may time out before a probe fails. One attempt is not enough, because
// the first packet may be lost.
const probeDials = 3

// openProbe opens and authenticates a connection for a probe. The outcome does not affect the other connections to
// that broker, which are not replaced because of it.
func (l *link) openProbe(ctx context.Context) (*connection, error) {
	at := l.p.Address(l.key.broker)
	if at == "" {
		return nil, ErrUnknown
	}
	for dials := 1; ; dials++ {
		c, err := l.dialProven(ctx, at)
		if _, isOpened := errors.AsType[proofError](err); isOpened || !isTimeout(err) || dials == probeDials {
			return c, err
		}
	}
}

// stateAfter returns the link state implied by the failure of a large message, given that the small messages of the
// authentication have just succeeded.
func stateAfter(err error) reach.State {
	if isTimeout(err) {
		return reach.LosesLargePackets
	}
	return reach.NoConnection
}

func isTimeout(err error) bool {
	return errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded)
}

// probe sends one probe request, and returns the link state that the other broker reports from its own probes.
func (c *connection) probe(sent []byte, wantsPadding bool) (reach.Link, error) {
	if err := c.nc.SetDeadline(c.now().Add(proofMax)); err != nil {
		return reach.Link{}, err
	}
	q, answer := wire.NewFoundingProbeRequest(), wire.NewFoundingProbeResponse()
	q.State.BrokerID, q.Padding, q.WantsPadding = int32(c.self.Broker), sent, wantsPadding
	if err := c.ask(wire.KeyFoundingProbe, &q, &answer); err != nil {
		return reach.Link{}, err
	}
	if theirs := LinksOf(answer.Links); len(theirs) > 0 && theirs[0].Pair() == reach.PairOf(c.self.Broker, c.other.Broker) {
		return theirs[0], nil
	}
	return reach.Link{}, nil
}

// IsProbe reports whether a FoundingProbe request is a link probe that was sent by Peers.Probe.
func IsProbe(q *wire.FoundingProbeRequest) bool { return len(q.Padding) > 0 || q.WantsPadding }

// AnswerProbe builds the response to a link probe. `own` is the state of the link according to this broker's own
// probes.
func AnswerProbe(q *wire.FoundingProbeRequest, own reach.Link) *wire.FoundingProbeResponse {
	out := wire.NewFoundingProbeResponse()
	if q.WantsPadding {
		out.Padding, out.Links = padding, WireLinks([]reach.Link{own})
	}
	return &out
}

// WireLinks converts link states to their wire format.
func WireLinks(links []reach.Link) (list []wire.BrokerLink) {
	for _, l := range links {
		list = append(list, wire.BrokerLink{From: int32(l.From), To: int32(l.To), State: int8(l.State)})
	}
	return list
}

// LinksOf converts link states from their wire format.
func LinksOf(list []wire.BrokerLink) (links []reach.Link) {
	for _, l := range list {
		links = append(links, reach.Link{From: kafka.BrokerID(l.From), To: kafka.BrokerID(l.To), State: reach.State(l.State)})
	}
	return links
}

// Watch makes sure that there is an open connection on which the broker's current incarnation has replied, by
// sending a request if there is none. It never blocks.
func (p *Peers) Watch(broker kafka.BrokerID) {
	client := p.For(broker, Control)
	if c := client.l.ready.Load(); c != nil && kafka.BrokerEpoch(c.epoch.Load()) == p.epoch(broker) {
		return
	}
	q := wire.NewFoundingProbeRequest()
	q.State.BrokerID = int32(p.o.Self().Broker)
	client.Post(wire.KeyFoundingProbe, 0, &q, nil)
}
