package ops

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
	"holdfast/internal/security/auth"
)

// Conn is a connection to a cluster, used by a CLI command or by the console's pages.
type Conn struct {
	Client *kgo.Client // Client is nil until the command has connected.
	Links  *Links      // Links tracks the connections of Client. It may be nil.
	Target string      // Target describes the cluster in messages.
	Clock  clock.Clock
	// Config is the client configuration. While it is nil, CurrentConfig calls FindConfig instead.
	Config     *ClientConfig
	FindConfig func() (ClientConfig, error)
	Secret     auth.Secret // Secret is the broker secret if the Conn authenticated with it, and zero otherwise.
}

// CurrentConfig returns the client configuration in use, or the one that would be used if the Conn is not connected
// yet.
func (a *Conn) CurrentConfig() (ClientConfig, error) {
	if a.Config != nil {
		return *a.Config, nil
	}
	return a.FindConfig()
}

func (a *Conn) secured() Secured {
	if a.Config == nil {
		return Secured{}
	}
	return a.Config.Secured
}

// listens reports whether some process accepts connections at an address.
func (a *Conn) listens(address string) bool { return a.secured().listens(address) }
