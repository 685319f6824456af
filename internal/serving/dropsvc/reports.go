package dropsvc

import (
	"context"
	"errors"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
)

// reportRows limits each list of a cluster-wide report. Every broker gets an equal share of the rows.
const reportRows = 9000

var errNoAnswer = errors.New("no answer in time")

// Report executes a List or Accept call on all brokers and merges the results. Brokers that are down are included,
// because they may hold evidence, and the report then names them as not responding.
func (k *Store) Report(ctx context.Context, call drop.Call) drop.Report {
	var brokers []kafka.BrokerID
	for _, b := range k.o.Image().Hosts() {
		brokers = append(brokers, b.ID)
	}
	outcomes := askAll(ctx, k.o.Env.Clock, brokers, func(ctx context.Context, id kafka.BrokerID) (drop.Part, error) {
		if id == k.o.Self {
			return k.Part(call), nil
		}
		return ask[drop.Part](ctx, k, id, call)
	})
	parts := map[kafka.BrokerID]drop.Part{}
	var problems []drop.ReportProblem
	for _, id := range brokers {
		if o := outcomes[id]; o.err != nil {
			problems = append(problems, drop.ReportProblem{Broker: id, Cause: drop.Silent, Detail: o.err.Error()})
		} else {
			parts[id] = o.answer
		}
	}
	r := drop.Merge(parts)
	r.BlindSpots = append(problems, r.BlindSpots...)
	return r
}

// Part executes a List or Accept call on this broker only.
func (k *Store) Part(call drop.Call) (p drop.Part) {
	switch {
	case call.Accept != nil:
		k.with(func(b *drop.Tracker) { p = b.Accept(*call.Accept) })
		k.save()
		p.MissingTopics = k.acceptMissingTopics(*call.Accept)
	case call.List != nil:
		k.with(func(b *drop.Tracker) { p = b.List(*call.List) })
		p.MissingTopics, p.Throttled = k.MissingTopics(*call.List), k.throttledClients(*call.List)
		p.AcceptedMissing = k.acceptedMissing(*call.List)
		p.Since = k.opened.UTC()
	}
	if failure := k.file.failure.Load(); failure != nil {
		p.Unsaved = *failure
	}
	p.TelemetryOff = !k.o.Settings.Telemetry
	return p.Limit(k.rowsPerBroker())
}

func (k *Store) rowsPerBroker() int { return reportRows / max(1, len(k.o.Image().Hosts())) }

func ask[A any](ctx context.Context, k *Store, to kafka.BrokerID, call drop.Call) (A, error) {
	return peer.Ask(ctx, k.o.Send, peer.Target{To: to, Purpose: peer.Report}, drop.LocalOperation[A](), call)
}
