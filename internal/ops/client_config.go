package ops

import (
	"fmt"
	"strings"
	"time"

	"holdfast/internal/ops/display"
	"holdfast/internal/security/client"
)

// ClientConfig is what -X can set.
type ClientConfig struct {
	Security    client.Settings
	Secured     Secured // what security comes to, with its files read
	Withheld    string  // a profile whose login is for other brokers; empty: none
	Brokers     []string
	Silent      []string // other brokers, that were asked first and said nothing
	Profile     string   // that the brokers are from; empty: they were named otherwise
	ClientID    string
	Acks        string
	Linger      time.Duration
	HasLinger   bool // linger.ms was given, perhaps as 0
	Compression string
	SecretFile  string // of the broker; empty: where it usually is
	RequestMax  time.Duration
	Instance    string        // of a group's member
	SessionMax  time.Duration // of a group's member; 0: the client's default
	// SchemaRegistry are the properties of a schema registry as KEY=VALUE, the weakest first. Only who decodes checks them.
	SchemaRegistry []string
	// ReadCommitted is isolation.level=read_committed, ConsumerProtocol group.protocol=consumer.
	ReadCommitted, ConsumerProtocol bool
}

func (c *ClientConfig) SetSecretFile(name string) error {
	c.SecretFile = name
	return nil
}

func DefaultClient() ClientConfig {
	return ClientConfig{ClientID: "holdfast", Acks: "all", Compression: "none", RequestMax: 10 * time.Second}
}

// Target names the cluster for people: its profile, and where it is.
func (c ClientConfig) Target() string {
	const shown = 3
	at := strings.Join(c.Brokers[:min(shown, len(c.Brokers))], ",")
	if len(c.Brokers) > shown {
		at += ",..."
	}
	if c.Profile != "" {
		return display.Clean(fmt.Sprintf("%s (%s)", c.Profile, at))
	}
	return display.Clean(at)
}
