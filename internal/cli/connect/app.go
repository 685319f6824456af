package connect

import (
	"sync/atomic"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
)

// App adds the flags of a client, and the connection that they have led to.
type App struct {
	*command.App
	*ops.Conn
	Brokers   []string
	Profile   string   // --profile
	options   []string // -X
	file      string   // --command-config
	AsWritten bool     // no other broker is asked in place of one that was named
	Needs     Needs    // of the command that runs
	// SchemaRegistry is --schema-registry, of the commands that have it.
	SchemaRegistry string
	// notOperator is why the command has not logged in with the broker's secret; nil: it has, or
	// does not need to.
	notOperator error
	told        atomic.Bool // people know what is wrong with the brokers
	Silence     clock.Timer // ends in a word about what is waited for; nil before
}

// New is the App of a command that has not read its flags yet.
func New(p command.Program) *App { return For(&command.App{Program: p}) }

// For is New for commands that share their output flags with others.
func For(shared *command.App) *App {
	a := &App{App: shared}
	a.Conn = &ops.Conn{Clock: shared.Streams.Clock, FindConfig: a.ClientConfig}
	return a
}
