package ops

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// examineFenced finds out what is at the address of a fenced broker. An open TCP connection shows nothing
// of the broker, because a load balancer accepts connections for a dead one too.
func (a *Conn) examineFenced(ctx context.Context, s *survey, b *healthcheck.Broker) {
	if b.Address != "" {
		b.Listens, b.LookupError = a.tryAddress(ctx, b.Address)
	}
	_, hasReported := s.Statuses[int32(b.ID)]
	b.IsRunning = b.Listens && hasReported
	b.PassedLastProbe = b.Listens && s.passedLastProbe(b.ID)
	// The console connects through the links between brokers, so it can learn no more than they have.
	if !b.Listens || b.IsRunning || a.Config == nil || a.Config.Secured.customDial != nil {
		return
	}
	began := clock.Real{}.Now()
	said := Probe(b.Address, a.Config.Secured)
	switch said {
	case SpokenKafka:
		b.Impostor = a.otherBrokerAt(ctx, b.Address, b.ID)
		b.Listens, b.IsRunning = b.Impostor == "", b.Impostor == ""
	case SpokenRefusal:
		b.Impostor = a.impostorAt(ctx, b.Address, int32(b.ID))
		b.Listens = b.Impostor == ""
	case SpokenNothing:
		isSilent := clock.Real{}.Since(began) >= ProbeMax // Otherwise the connection has ended.
		b.PassedLastProbe = b.PassedLastProbe && !isSilent
		b.Listens = isSilent || b.PassedLastProbe
	}
	// The client would still send requests there if it is a bootstrap address.
	if a.Links != nil && (b.State() == healthcheck.Unresponsive || said == SpokenRefusal && b.Impostor != "") {
		a.Links.Cut(b.Address, RequestTimeout)
	}
}

// passedLastProbe reports whether a fenced broker has passed another member's last probe. A starting broker does so
// while it still turns clients away. The probe may be seconds old, so the broker may also have died since.
func (s *survey) passedLastProbe(id kafka.BrokerID) bool {
	for _, status := range s.Statuses {
		isPassed := func(l reach.Link) bool { return l.Other(status.Broker) == id && l.BothEndsAlive() }
		if slices.ContainsFunc(status.BrokerLinks, isPassed) {
			return true
		}
	}
	return false
}

// otherBrokerAt is like impostorAt, but asks in the Kafka protocol, with the command's TLS and login.
func (a *Conn) otherBrokerAt(ctx context.Context, address string, id kafka.BrokerID) string {
	cl, err := kgo.NewClient(append(a.Config.Options(), kgo.SeedBrokers(address), kgo.RequestRetries(0))...)
	if err != nil {
		return ""
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, DoorAnswerMax)
	defer cancel()
	said, err := report.IntroductionRoute.Read(ctx, memberVia{AnyBroker, cl.SeedBrokers()[0]})
	if err != nil || said.ClusterID == "" || said.Broker == id {
		return ""
	}
	return fmt.Sprintf("broker %d", said.Broker)
}
