package peer

import (
	"context"
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// RelayRoute is an indirect route to the broker To through the broker Via.
type RelayRoute struct {
	Via, To kafka.BrokerID
	Purpose Purpose
}

// DoRelayed sends a request through a relaying broker and waits for the response. After an error, the request may
// still have been delivered.
func (p *Peers) DoRelayed(ctx context.Context, w RelayRoute, request, response wire.Message) error {
	q, out := wire.NewRelayRequest(), wire.NewRelayResponse()
	q.To, q.Purpose, q.APIKey, q.Body = int32(w.To), int8(w.Purpose), int16(request.Key()), request.Append(nil, 0)
	if at, has := ctx.Deadline(); has {
		q.TimeoutMillis = int32(max(1, at.Sub(p.o.Env.Clock.Now()).Milliseconds()))
	}
	// Responses on a connection arrive in order, so relayed requests use a separate connection and do not delay
	// requests for the relaying broker itself.
	client := p.client(linkKey{broker: w.Via, purpose: w.Purpose, relaysTo: w.To, relays: true})
	if err := client.Do(ctx, wire.KeyRelay, 0, &q, &out); err != nil {
		return err
	}
	if err := refusal(out.ErrorCode, out.ErrorMessage); err != nil {
		return fmt.Errorf("broker %d by way of broker %d: %w: %v", w.To, w.Via, ErrLost, err)
	}
	return response.Decode(out.Answer, 0)
}

// Relay runs on the relaying broker. It forwards the embedded request to its destination and returns the response.
func (p *Peers) Relay(ctx context.Context, q *wire.RelayRequest) *wire.RelayResponse {
	out := wire.NewRelayResponse()
	answer, err := p.forwardRelayed(ctx, q)
	if err != nil {
		why := err.Error()
		out.ErrorCode, out.ErrorMessage = int16(kafka.ErrBrokerNotAvailable), &why
		return &out
	}
	out.Answer = answer.Append(nil, 0)
	return &out
}

func (p *Peers) forwardRelayed(ctx context.Context, q *wire.RelayRequest) (wire.Message, error) {
	key, purpose := kafka.APIKey(q.APIKey), Purpose(q.Purpose)
	if !isRelayed(key) || purpose < Report || purpose > Letter {
		return nil, fmt.Errorf("request %s for purpose %d is not passed on", wire.Label(key), purpose)
	}
	request, response := wire.NewRequest(key), wire.NewResponse(key)
	if err := request.Decode(q.Body, 0); err != nil {
		return nil, err
	}
	return response, p.For(kafka.BrokerID(q.To), purpose).Do(ctx, key, 0, request, response)
}

// isRelayed reports whether requests with this API key may be relayed. These are the requests that coordinators and
// partition leaders send each other, none of which depends on the identity of the connected broker.
func isRelayed(key kafka.APIKey) bool {
	return key == wire.KeyDescribeCluster || key == wire.KeyReserveWorker ||
		key >= wire.KeyWriteMarkers && key < wire.KeyRelay && key != wire.KeyBeginPushes
}
