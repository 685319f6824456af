package connect

import (
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/platform/clock"
	"holdfast/internal/security/auth"
)

// App adds the flags of a client, and the connection that they have led to.
type App struct {
	*command.App
	Brokers   []string
	Profile   string        // --profile
	options   []string      // -X
	file      string        // --command-config
	AsWritten bool          // no other broker is asked in place of one that was named
	Client    *kgo.Client   // of the command that asks; nil before
	links     *Links        // of that client; nil where it has none
	Target    string        // the cluster that it asks, for people
	Needs     Needs         // of the command that runs
	config    *ClientConfig // what clientConfig found; nil before
	// notOperator is why the command has not logged in with the broker's secret; nil: it has, or
	// does not need to.
	notOperator error
	secret      auth.Secret // the broker's, with which the command has logged in; zero: it has not
	told        atomic.Bool // people know what is wrong with the brokers
	older       sync.Map    // of an App made by Through: the addresses of brokers that are too old for its connections
	Silence     clock.Timer // ends in a word about what is waited for; nil before
}

// New is the App of a command that has not read its flags yet.
func New(p command.Program) *App { return &App{App: &command.App{Program: p}} }
