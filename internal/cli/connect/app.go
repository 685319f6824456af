package connect

import (
	"sync/atomic"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
)

// App extends command.App with the flags of a Kafka client and the connection made from them.
type App struct {
	*command.App
	*ops.Conn
	Brokers    []string
	Profile    string   // the value of --profile
	options    []string // the values of -X
	file       string   // the value of --command-config
	NoFallback bool     // NoFallback forbids using another known broker when the given one does not respond.
	Needs      Needs    // Needs gives the ACL permissions that the running command requires.
	// SchemaRegistry is the value of --schema-registry, for the commands that have that flag.
	SchemaRegistry string
	// operatorErr is the reason why authentication with the broker secret failed. It is nil if that succeeded or
	// was not needed.
	operatorErr   error
	problemsShown atomic.Bool // problemsShown is true once the brokers' health problems have been printed.
	// NoAnswerTimer prints a "no answer yet" message when it fires. It is nil until the command has connected.
	NoAnswerTimer clock.Timer
	naming        naming
	hasTwoFiles   bool // hasTwoFiles is true if -F was given twice.
}

// New returns an App whose flags have not been parsed yet.
func New(p command.Program) *App { return For(&command.App{Program: p}) }

// For returns an App that shares the program and output flags in `shared` with other commands.
func For(shared *command.App) *App {
	a := &App{App: shared}
	a.Conn = &ops.Conn{Clock: shared.Streams.Clock, FindConfig: a.ClientConfig}
	return a
}
