package records

import (
	"context"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/platform/clock"
)

// Only a response from the frozen broker shows that it is back. A successful connect does not, since the kernel
// accepts connections, and neither do other brokers' responses.
func TestPresence_OnlyItsOwnAnswerSaysThatABrokerIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var said strings.Builder
		a := &app{&connect.App{App: &command.App{}}}
		a.Streams.Err = &said
		p := &presence{clock: clock.Real{}}
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go p.watch(ctx, a)
		frozen, healthy := kgo.BrokerMetadata{Host: "frozen", Port: 1}, kgo.BrokerMetadata{Host: "healthy", Port: 1}
		pass := func() {
			time.Sleep(2 * awayAfter)
			synctest.Wait()
		}
		for range 2 {
			p.OnBrokerConnect(healthy, 0, nil, nil)
			p.OnBrokerE2E(frozen, 0, kgo.BrokerE2E{ReadErr: os.ErrDeadlineExceeded})
			pass()
			p.OnBrokerConnect(frozen, 0, nil, nil)
			p.OnBrokerE2E(healthy, 0, kgo.BrokerE2E{})
			pass()
		}
		if text := said.String(); !strings.HasPrefix(text, "waiting for frozen:1") || strings.Count(text, "\n") != 1 {
			t.Fatal(text)
		}
		p.OnBrokerE2E(frozen, 0, kgo.BrokerE2E{})
		if pass(); !strings.HasSuffix(said.String(), "\nfrozen:1 is back\n") {
			t.Error(said.String())
		}
	})
}

// The client also connects to other brokers, for metadata, while one refuses its fetches.
func TestPresence_NamesTheBrokerThatRefuses(t *testing.T) {
	p := &presence{clock: clock.Real{}}
	p.OnBrokerE2E(kgo.BrokerMetadata{Host: "leader", Port: 1}, int16(kmsg.Fetch), kgo.BrokerE2E{})
	p.Log(kgo.LogLevelDebug, "fetch stripped partitions", "reasons", "NOT_LEADER_FOR_PARTITION{t[0]}")
	p.OnBrokerConnect(kgo.BrokerMetadata{Host: "other", Port: 1}, 0, nil, nil)
	if got := p.refuser(); got != "leader:1" {
		t.Errorf("the broker that refuses is %q, want leader:1", got)
	}
}
