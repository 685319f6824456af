package lifecycle

import (
	"context"
	"log/slog"
	"time"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
)

// requestTimeout limits RequestCluster, after the lookup of the broker's name.
const requestTimeout = 5 * time.Second

// RequestCluster lets the broker at `address` create a cluster, if it waits for that request because of
// bootstrap.wait.if.alone. Any other broker changes nothing. The result is what else the broker's start waits for, or "".
//
// The request uses a connection between brokers, because a broker accepts no client until it belongs to a cluster.
func RequestCluster(ctx context.Context, e env.Env, address string, secret auth.Secret) (waitsFor string, err error) {
	peers := peer.New(peer.Options{Env: e, Log: slog.New(slog.DiscardHandler), Secret: func() auth.Secret { return secret },
		Self: func() auth.Identity { return auth.Identity{Broker: peer.CommandID} }})
	defer peers.Close()
	peers.AwaitLookup(ctx, address)
	ctx, cancel := clock.Within(ctx, e.Clock, requestTimeout)
	defer cancel()
	request, response := wire.NewFoundingProbeRequest(), wire.NewFoundingProbeResponse()
	request.RequestsCluster = true
	if err := peers.At(address).Do(ctx, wire.KeyFoundingProbe, 0, &request, &response); err != nil {
		return "", err
	}
	return response.WaitsFor, failure(response.ErrorCode, response.ErrorMessage)
}
