package ops

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
	"holdfast/internal/security/auth"
)

// Conn is a connection to a cluster, of a command or of the console's pages.
type Conn struct {
	Client *kgo.Client // nil before it is made
	Links  *Links      // of that client; nil where it has none
	Target string      // the cluster that it asks, for people
	Clock  clock.Clock
	// Config is how it connects; nil while that is not settled, and FindConfig is asked.
	Config     *ClientConfig
	FindConfig func() (ClientConfig, error)
	Secret     auth.Secret // the broker's, with which it has logged in; zero: it has not
	older      sync.Map    // of a Conn made by Through: the addresses of brokers that are too old for its connections
}

// CurrentConfig is how it connects, or would.
func (a *Conn) CurrentConfig() (ClientConfig, error) {
	if a.Config != nil {
		return *a.Config, nil
	}
	return a.FindConfig()
}

// listens reports whether anybody takes connections at an address.
func (a *Conn) listens(address string) bool {
	if a.Config == nil {
		return Listens(address)
	}
	return a.Config.Secured.listens(address)
}
