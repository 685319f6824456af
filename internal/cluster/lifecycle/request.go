package lifecycle

import (
	"context"
	"log/slog"
	"time"

	"holdfast/internal/cluster/lifecycle/founding"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
)

// requestTimeout limits RequestCluster, after the lookup of the broker's name.
const requestTimeout = 5 * time.Second

// RequestResult is a broker's response to RequestCluster.
type RequestResult struct {
	Refusal  string // Refusal is why the broker will not create a cluster, or "".
	WaitsFor string // WaitsFor is what else the broker's start waits for, or "".
	WasEmpty bool   // WasEmpty is true if the broker had neither a cluster nor a proposal of one.
}

// RequestCluster lets the broker at `address` create a cluster, if it waits for that request because of
// bootstrap.wait.if.alone. Any other broker changes nothing.
//
// The request uses a connection between brokers, because a broker accepts no client until it belongs to a cluster.
func RequestCluster(ctx context.Context, e env.Env, address string, secret auth.Secret) (RequestResult, error) {
	peers := peer.New(peer.Options{Env: e, Log: slog.New(slog.DiscardHandler), Secret: func() auth.Secret { return secret },
		Self: func() auth.Identity { return auth.Identity{Broker: peer.CommandID} }})
	defer peers.Close()
	peers.AwaitLookup(ctx, address)
	ctx, cancel := clock.Within(ctx, e.Clock, requestTimeout)
	defer cancel()
	request, response := wire.NewFoundingProbeRequest(), wire.NewFoundingProbeResponse()
	request.RequestsCluster = true
	if err := peers.At(address).Do(ctx, wire.KeyFoundingProbe, 0, &request, &response); err != nil {
		return RequestResult{}, err
	}
	if response.ErrorCode == int16(kafka.ErrInconsistentClusterID) && response.ErrorMessage != nil {
		return RequestResult{Refusal: *response.ErrorMessage}, nil
	}
	result := RequestResult{WaitsFor: response.WaitsFor, WasEmpty: founding.Phase(response.State.Phase) == founding.Empty}
	return result, failure(response.ErrorCode, response.ErrorMessage)
}
