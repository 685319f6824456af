package peer

import (
	"context"
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Way leads to a broker by way of a third one.
type Way struct {
	Via, To kafka.BrokerID
	Purpose Purpose
}

// Through sends a request that way, and waits for its answer. After an error it may have arrived.
func (p *Peers) Through(ctx context.Context, w Way, request, response wire.Message) error {
	q, out := wire.NewRelayRequest(), wire.NewRelayResponse()
	q.To, q.Purpose, q.APIKey, q.Body = int32(w.To), int8(w.Purpose), int16(request.Key()), request.Append(nil, 0)
	if at, has := ctx.Deadline(); has {
		q.TimeoutMillis = int32(max(1, at.Sub(p.o.Env.Clock.Now()).Milliseconds()))
	}
	// A connection answers in order, so what is for the third broker itself has another one.
	client := p.client(linkKey{broker: w.Via, purpose: w.Purpose, relaysTo: w.To, relays: true})
	if err := client.Do(ctx, wire.KeyRelay, 0, &q, &out); err != nil {
		return err
	}
	if err := refusal(out.ErrorCode, out.ErrorMessage); err != nil {
		return fmt.Errorf("broker %d by way of broker %d: %w: %v", w.To, w.Via, ErrLost, err)
	}
	return response.Decode(out.Answer, 0)
}

// Relay is the third broker's part.
func (p *Peers) Relay(ctx context.Context, q *wire.RelayRequest) *wire.RelayResponse {
	out := wire.NewRelayResponse()
	answer, err := p.pass(ctx, q)
	if err != nil {
		why := err.Error()
		out.ErrorCode, out.ErrorMessage = int16(kafka.ErrBrokerNotAvailable), &why
		return &out
	}
	out.Answer = answer.Append(nil, 0)
	return &out
}

func (p *Peers) pass(ctx context.Context, q *wire.RelayRequest) (wire.Message, error) {
	key, purpose := kafka.APIKey(q.APIKey), Purpose(q.Purpose)
	if !isRelayed(key) || purpose < Report || purpose > Letter {
		return nil, fmt.Errorf("request %d for purpose %d is not passed on", key, purpose)
	}
	request, response := wire.NewRequest(key), wire.NewResponse(key)
	if err := request.Decode(q.Body, 0); err != nil {
		return nil, err
	}
	return response, p.For(kafka.BrokerID(q.To), purpose).Do(ctx, key, 0, request, response)
}

// isRelayed is true for what coordinators and leaders ask each other. None of that depends on who has connected.
func isRelayed(key kafka.APIKey) bool {
	return key == wire.KeyDescribeCluster || key == wire.KeyReserveWorker ||
		key >= wire.KeyWriteMarkers && key < wire.KeyRelay && key != wire.KeyBeginPushes
}
