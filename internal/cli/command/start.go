package command

import (
	"context"
	"log/slog"

	"holdfast/internal/config"
)

// BrokerOptions are what a broker is started with. All fields are set.
type BrokerOptions struct {
	Config *config.Broker // DataDir is set
	Memory int64          // the limit of the container, in bytes; 0: there is none
	Log    *slog.Logger
	// Version is what the broker says it is.
	Version string
	// UserSecret is where the secret of this user's brokers is, or will be; empty:
	// the user has no place for it.
	UserSecret string
	// Reloads has something whenever certificates should be read at once; nil: never.
	Reloads <-chan struct{}
}

// Running is a broker that serves.
type Running interface {
	// Listeners are the addresses that clients can connect to, one for each
	// listener of the configuration, with the ports that were really opened.
	Listeners() []string
	// Admin is the address of the admin listener, or "".
	Admin() string
	// SchemasAddress is that of the schema registry, or "".
	SchemasAddress() string
	// ID is the broker's id, which its directory may have decided.
	ID() int
	// Ready reports whether /readyz passes.
	Ready() bool
	// Done is closed when the broker has stopped by itself; Err then says why.
	Done() <-chan struct{}
	Err() error
	// Stop ends the broker cleanly and waits for it, at most until ctx ends.
	Stop(ctx context.Context) error
	// EndWait lets a Stop go on that waits for other brokers to catch up, and reports whether it did.
	EndWait() bool
}

// StartBroker starts a broker and returns once it serves.
type StartBroker func(ctx context.Context, o BrokerOptions) (Running, error)
