package records

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
)

// presence knows whether the broker answers, and what it refuses. It is a hook and
// the logger of the client, which tries again by itself for ever and tells nobody.
type presence struct {
	clock clock.Clock

	mu    sync.Mutex
	since time.Time // when it stopped answering; zero while it answers
	// silent is the broker that has failed last, and cause how.
	silent, cause string
	// named has the brokers that were said to be away: true for one that has answered since.
	named map[string]bool

	fetchedFrom string // the broker that has answered the last fetch
	refusedBy   string // the one that has refused last
	refused     string // what the last refused fetch was told
	refusedFrom time.Time
	refusedLast time.Time
}

// Level asks the client for its most talkative log, which alone tells why a fetch
// is tried again. Its cost is one line or two a fetch.
func (p *presence) Level() kgo.LogLevel { return kgo.LogLevelDebug }

// Log picks the refused fetches out of the client's log.
func (p *presence) Log(_ kgo.LogLevel, message string, keyvals ...any) {
	if message != "fetch stripped partitions" || len(keyvals) < 2 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.clock.Now()
	if now.Sub(p.refusedLast) > refusalLasts {
		p.refusedFrom = now
	}
	p.refused, p.refusedBy, p.refusedLast = fmt.Sprint(keyvals[1]), p.fetchedFrom, now
}

// refusal is what the broker goes on refusing, such as "KAFKA_STORAGE_ERROR{t[0]}",
// or empty.
func (p *presence) refusal() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.refusedLast.Sub(p.refusedFrom) < awayAfter || p.clock.Since(p.refusedLast) > refusalLasts {
		return ""
	}
	return p.refused
}

func (p *presence) refuser() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.refusedBy
}

// refusalLasts is how long a refusal counts. The client tries again sooner.
const refusalLasts = 6 * time.Second

// OnBrokerConnect is called by the client after every attempt to connect.
func (p *presence) OnBrokerConnect(meta kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err != nil { // the kernel accepts connections for a frozen broker, too
		p.note(meta, err)
	}
}

// OnBrokerE2E is called by the client after every request.
func (p *presence) OnBrokerE2E(meta kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	p.note(meta, e2e.Err())
	if kmsg.Key(key) == kmsg.Fetch || kmsg.Key(key) == kmsg.ShareFetch {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.fetchedFrom = ops.Address(meta.Host, meta.Port)
	}
}

func (p *presence) note(meta kgo.BrokerMetadata, err error) {
	if errors.Is(err, context.Canceled) || errors.Is(err, kgo.ErrClientClosed) {
		return // that is not the broker's doing
	}
	broker := ops.Address(meta.Host, meta.Port)
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil {
		p.since = time.Time{}
		if _, isNamed := p.named[broker]; isNamed {
			p.named[broker] = true
		}
		return
	}
	p.silent, p.cause = broker, causeOf(err)
	if p.since.IsZero() {
		p.since = p.clock.Now()
	}
}

// news says once of a broker that it is away, and that it is back only when that very broker has answered.
func (p *presence) news() (lines []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for broker, isBack := range p.named {
		if isBack {
			delete(p.named, broker)
			lines = append(lines, broker+" is back")
		}
	}
	if _, isNamed := p.named[p.silent]; isNamed || p.since.IsZero() || p.clock.Since(p.since) < awayAfter {
		return lines
	}
	if p.named == nil {
		p.named = map[string]bool{}
	}
	p.named[p.silent] = false
	return append(lines, fmt.Sprintf("waiting for %s: %s; reading continues when it is back, or another broker has taken over",
		p.silent, p.cause))
}

// away reports for how long nobody has answered.
func (p *presence) away() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.since.IsZero() {
		return 0
	}
	return p.clock.Since(p.since)
}

// watch says once that the broker is away or refuses, and once that it is back or
// does not any more, until ctx ends.
func (p *presence) watch(ctx context.Context, a *app) {
	timer := p.clock.NewTimer(tick)
	defer timer.Stop()
	refusal := ""
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C():
		}
		timer.Reset(tick)
		for _, line := range p.news() {
			a.Talk("%s", line)
		}
		switch {
		case p.away() > 0 || refusal == p.refusal():
		case refusal == "":
			refusal = p.refusal()
			if strings.HasPrefix(refusal, kerr.KafkaStorageError.Message) {
				a.Talk("waiting: a broker cannot read the next records of %s from its disk, or from the store of a tiered topic; "+
					"trying again (`holdfast cluster health` says why)", strings.Trim(refusal[len(kerr.KafkaStorageError.Message):], "{}"))
			} else {
				a.Talk("waiting for %s: it answers %s; trying again (`holdfast cluster health` may say why)", p.refuser(), refusal)
			}
		default:
			if refusal = p.refusal(); refusal == "" {
				a.Talk("%s accepts requests again", p.refuser())
			}
		}
	}
}

// isAltered reports whether a client has got records with a wrong checksum. When it asks for
// them again, the broker looks at them and has them replaced.
func isAltered(err error) bool {
	return err != nil && strings.Contains(err.Error(), "does not match calculated crc")
}

// waitForCopy pauses before records are asked for again that came altered, and says so once.
func (c *consuming) waitForCopy(ctx context.Context, e kgo.FetchError) {
	if !c.altered {
		c.app.Talk("waiting: records of topic %s partition %d arrived damaged; reading continues when the broker has replaced them from another replica", e.Topic, e.Partition)
	}
	c.altered = true
	clock.Wait(ctx, c.app.Streams.Clock, planPause, nil)
}

// awayAfter is how long a broker may be silent before a person is told.
const awayAfter = time.Second
