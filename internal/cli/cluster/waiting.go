package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/connect"
	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/units"
	"holdfast/internal/platform/vnet"
)

// checkWithin connects and calls `check` with the time that remains of `wait`; `check` does its own polling. It
// reconnects while the cluster is starting, when brokers do not listen yet or close connections without a response.
func (a *app) checkWithin(cmd *cobra.Command, wait time.Duration, check func(context.Context, *kadm.Client, time.Duration) error) error {
	c, err := a.ClientConfig()
	if err != nil {
		return err
	}
	began := a.Streams.Clock.Now()
	if err := a.awaitStart(cmd.Context(), c, wait); err != nil {
		return err
	}
	hasExplained := false
	for {
		left, answered := max(0, wait-a.Streams.Clock.Since(began)), false
		err := a.AskFor(cmd, left, func(ctx context.Context, adm *kadm.Client) error {
			answered = true
			return check(ctx, adm, left)
		})
		if answered && !isDenied(err) || left == 0 || errors.Is(err, context.Canceled) || errors.Is(err, connect.ErrHTTP) {
			return err
		}
		// A refusal does not end the wait, because a script may be creating the user or its ACLs.
		if !hasExplained && !a.SecretLoginWasReset() && (connect.IsAccessError(err) || isDenied(err)) {
			hasExplained = true
			a.Say("%v", err)
			a.Say("trying again for up to %s; check the login and its permissions if this lasts", units.Duration(wait))
		}
		ctx, cancel := a.Interruptible(cmd.Context())
		goesOn := clock.Wait(ctx, a.Streams.Clock, ops.HealthEvery, nil)
		cancel()
		if !goesOn {
			return err
		}
	}
}

// isDenied reports whether err is a cluster authorization failure, which only a new connection can fix. The local
// broker may have been starting when the command tried to authenticate with the broker secret, while another broker
// accepted it unauthenticated.
func isDenied(err error) bool { return errors.Is(err, kerr.ClusterAuthorizationFailed) }

// awaitStart waits for up to `wait` while every bootstrap broker is still starting. It avoids a failed client
// connection, whose diagnosis would try TLS and make a plaintext broker log a warning.
func (a *app) awaitStart(ctx context.Context, c ops.ClientConfig, wait time.Duration) error {
	ctx, cancel := a.Interruptible(ctx)
	defer cancel()
	began := a.Streams.Clock.Now()
	mayServe := func(address string) bool { return !isStarting(ctx, address) }
	for !c.Security.Encrypts() && a.Streams.Clock.Since(began) < wait && !slices.ContainsFunc(c.Brokers, mayServe) {
		if !clock.Wait(ctx, a.Streams.Clock, ops.HealthEvery, nil) {
			break
		}
		var err error
		if c, err = a.ClientConfig(); err != nil { // Without -b or a profile, this looks again for the local broker's port.
			return err
		}
	}
	return ctx.Err()
}

// isStarting reports whether the broker at `address` seems to be starting: it refuses the connection, or resets it
// on an ApiVersions request.
func isStarting(ctx context.Context, address string) bool {
	ops.Secured{}.AwaitLookups(ctx, address)
	ctx, cancel := context.WithTimeout(ctx, ops.ProbeMax)
	defer cancel()
	conn, err := ops.Secured{}.Dial(ctx, "tcp", address)
	if err != nil {
		return vnet.IsRefused(err) || vnet.IsReset(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(clock.Real{}.Now().Add(ops.ProbeMax)); err != nil {
		return false
	}
	_, err = connect.Exchange[*kmsg.ApiVersionsResponse](conn, kmsg.NewPtrApiVersionsRequest())
	return vnet.IsReset(err)
}
