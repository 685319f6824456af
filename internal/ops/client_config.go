package ops

import (
	"fmt"
	"strings"
	"time"

	"holdfast/internal/ops/display"
	"holdfast/internal/security/client"
)

// ClientConfig holds the Kafka client settings of a command, such as those given with -X.
type ClientConfig struct {
	Security client.Settings
	Secured  Secured // Secured is the result of loading Security, with its files read.
	// WithheldProfile names a profile whose credentials are not used because they belong to other brokers. It is
	// usually empty.
	WithheldProfile string
	Brokers         []string
	Unresponsive    []string // Unresponsive lists other brokers that were tried first and did not respond.
	Profile         string   // Profile names the profile that Brokers came from, or is empty if they were given another way.
	ClientID        string
	Rack            string // Rack is the client.rack of a consumer.
	Acks            string
	Linger          time.Duration
	HasLinger       bool // HasLinger is true if linger.ms was set, even to 0.
	Compression     string
	Partitioner     string // Partitioner is validated only by produce.
	SecretFile      string // SecretFile is the path of the broker secret, or empty for the default location.
	RequestTimeout  time.Duration
	AnswerTimeout   time.Duration // AnswerTimeout replaces TimeoutOverhead unless it is 0. Only tests set it.
	Instance        string        // Instance is the group.instance.id of a consumer.
	SessionTimeout  time.Duration // SessionTimeout is the consumer's session timeout; 0 means the client's default.
	// SchemaRegistry holds schema registry properties as KEY=VALUE, lowest precedence first. They are validated
	// only by commands that decode records.
	SchemaRegistry []string
	// ReadCommitted is true for isolation.level=read_committed, and ConsumerProtocol for group.protocol=consumer.
	ReadCommitted, ConsumerProtocol bool
}

func (c *ClientConfig) SetSecretFile(name string) error {
	c.SecretFile = name
	return nil
}

func DefaultClient() ClientConfig {
	return ClientConfig{ClientID: "holdfast", Acks: "all", Compression: "none", RequestTimeout: 10 * time.Second}
}

// Target describes the cluster for messages, by its profile name and its first few broker addresses.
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
