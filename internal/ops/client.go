package ops

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
)

const (
	DefaultBroker = "127.0.0.1:9092"
	// AnswerMax is how long a command that asks once waits for its answer.
	AnswerMax = 30 * time.Second
	// Patience is how long anything may be waited for before stderr says so.
	Patience = 2 * time.Second
	DialMax  = 5 * time.Second
	// SilenceMax is how long a broker may be silent, beyond what a request itself
	// waits for, before another one is asked. A paused one is silent for good.
	SilenceMax = 3 * time.Second
)

// Options are those of every client.
func (c ClientConfig) Options() []kgo.Opt {
	return append(c.Secured.options(),
		kgo.SeedBrokers(c.Brokers...), kgo.ClientID(c.ClientID), kgo.DialTimeout(DialMax), kgo.DisableClientMetrics(),
		kgo.ProduceRequestTimeout(c.RequestMax), kgo.MetadataMinAge(250*time.Millisecond), kgo.RequestTimeoutOverhead(SilenceMax))
}

// NewClient makes the client of a command that asks and answers. The caller closes it.
func (c ClientConfig) NewClient(now clock.Clock) (*kgo.Client, *Links, error) {
	links := NewLinks(now, c.Secured)
	for _, b := range c.Silent { // the client would ask them again, and wait
		links.Cut(b, AnswerMax)
	}
	cl, err := kgo.NewClient(append(c.Options(), kgo.RequestRetries(5), kgo.RetryTimeout(AnswerMax), kgo.Dialer(links.Dial))...)
	return cl, links, err
}

// ConnectMax is how long is waited for brokers that are silent, what is asked to explain it
// included.
func (c ClientConfig) ConnectMax() time.Duration {
	return time.Duration(max(1, len(c.Brokers)))*SilenceMax + DialMax
}
