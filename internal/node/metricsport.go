package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
	"holdfast/internal/serving/api"
)

const (
	// metricsPortLimit is how long a start waits for the port of metrics and health: after a
	// restart, the process before this one may still have it.
	metricsPortLimit = 10 * time.Second
	metricsPortPause = 100 * time.Millisecond
)

// ListenError means that a broker could not open one of its HTTP listeners.
type ListenError struct {
	Setting          string // Setting is the key of the setting with the listener's address.
	Address, Purpose string
	Err              error
}

// Error implements error.
func (e *ListenError) Error() string {
	return fmt.Sprintf("listen on %s for %s (%s): %v", e.Address, e.Purpose, e.Setting, e.Err)
}

// Unwrap returns the cause.
func (e *ListenError) Unwrap() error { return e.Err }

// openAdmin opens the door of health and metrics. It may be called again.
func (n *Node) openAdmin(ctx context.Context) error {
	if n.o.Config.AdminListen == "" || n.admin != nil {
		return nil
	}
	l, err := n.listenAdmin(ctx)
	if err != nil {
		return &ListenError{Setting: "admin.listen", Purpose: "metrics and health", Address: n.o.Config.AdminListen, Err: err}
	}
	n.adminAt = l.Addr().String()
	l = withTLS(l, &n.adminDoor)
	o := n.reportOptions()
	o.Profiles, o.Gate, o.Operator = admin.Profiles(n.o.Config.AdminProfiles), n.admit, n.operator
	o.Console, o.Log = newConsole(n), n.o.Log
	o.ConnectionsMax = config.AdminConnectionsMax(vfs.OpenFiles(n.o.Env.FS))
	n.admin = admin.New(o)
	n.adminOpen.Store(true)
	n.admin.Serve(l)
	return nil
}

// admit lets those in who may describe the cluster, once rules are enforced. A broker that is
// starting shows only that, and why.
func (n *Node) admit(ctx context.Context, v admin.HTTPCaller) (kafka.ErrorCode, string) {
	if !n.built.Load() {
		return kafka.ErrNone, ""
	}
	who := api.HTTPCaller{From: v.From, Encrypted: v.Encrypted, User: v.User, Password: v.Password,
		Operator: v.Operator, OperatorError: v.OperatorError}
	if v.Certificate != nil {
		var err error
		if who.Certified, err = n.adminDoor.User(v.Certificate); err != nil {
			return kafka.ErrSaslAuthenticationFailed, err.Error()
		}
	}
	return n.api.AuthorizeAdmin(ctx, who)
}

// listenAdmin tries again for a while where another process has the port.
func (n *Node) listenAdmin(ctx context.Context) (net.Listener, error) {
	began := n.o.Env.Clock.Now()
	for warned := false; ; warned = true {
		l, err := n.o.Env.Net.Listen(n.o.Config.AdminListen)
		if !errors.Is(err, syscall.EADDRINUSE) || n.o.Env.Clock.Since(began) >= metricsPortLimit {
			return l, err
		}
		if !warned {
			n.o.Log.Warn("the port for metrics and health is in use by another process; trying again", "address", n.o.Config.AdminListen, "for", metricsPortLimit)
		}
		if !clock.Wait(ctx, n.o.Env.Clock, metricsPortPause, nil) {
			return nil, errors.Join(err, context.Cause(ctx))
		}
	}
}
