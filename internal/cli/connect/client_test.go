package connect

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
)

// A command that looks on for a minute (topic describe --rate 1m) has its whole
// time for the answers on top of that.
func TestAskFor_LookingOnTakesNothingFromTheAnswers(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	a := New(command.Program{Streams: command.Streams{Clock: clock.Real{}, Interrupts: func() <-chan os.Signal { return nil }}})
	a.Brokers = c.ListenAddrs()
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	for _, looks := range []time.Duration{0, time.Minute} {
		began := time.Now()
		err := a.AskFor(cmd, looks, func(ctx context.Context, _ *kadm.Client) error {
			if until, ok := ctx.Deadline(); !ok || until.Sub(began) < looks+ops.RequestTimeout {
				t.Errorf("looking on for %s ends after %s", looks, until.Sub(began))
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
}

// Without a quorum `topic create` has no answer for half a minute: it says so, but
// not while it is a person who thinks.
func TestAsk_SaysThatItWaits(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	time, said := clock.NewSim(time.Time{}), bytes.Buffer{}
	thinks := readerFunc(func(p []byte) (int, error) { time.Advance(ops.RequestTimeout); return copy(p, "\n"), nil })
	a := New(command.Program{Streams: command.Streams{Clock: time, Interrupts: func() <-chan os.Signal { return nil }, Err: &said, In: thinks, InTTY: true}})
	a.Brokers = c.ListenAddrs()
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	err = a.Ask(cmd, func(context.Context, *kadm.Client) error {
		_ = a.Confirm(false, "Sure?")
		if strings.Contains(said.String(), "no answer") {
			t.Errorf("a person thought, and %q was said", said.String())
		}
		time.Advance(ops.WaitNoticeDelay)
		return nil
	})
	if time.Advance(ops.RequestTimeout); err != nil || strings.Count(said.String(), "no answer yet") != 1 {
		t.Errorf("%v; said %q", err, said.String())
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func TestProbe(t *testing.T) {
	l := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer l.Close()
	c, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if ops.Probe(l.Listener.Addr().String(), ops.Secured{}) != ops.SpokenHTTP || ops.Probe(c.ListenAddrs()[0], ops.Secured{}) != ops.SpokenKafka ||
		ops.Probe("127.0.0.1:1", ops.Secured{}) != ops.SpokenNothing {
		t.Error("an HTTP server and a broker are taken for each other")
	}
	if err := Explain([]string{"h:9644"}, ErrHTTP); err.Error() != "h:9644 speaks HTTP, not Kafka's protocol" {
		t.Error(err)
	}
}

// A frozen broker keeps its port open: whoever knows one address only cannot get past it.
func TestExplain_OneAddressThatIsSilentIsNotEnough(t *testing.T) {
	for _, c := range []struct {
		brokers []string
		says    bool
	}{{[]string{"a:1"}, true}, {[]string{"a:1", "b:1"}, false}} {
		var f *failure.Failure
		if err := Explain(c.brokers, context.DeadlineExceeded); !errors.As(err, &f) || strings.Contains(f.Fix, "Name a second broker") != c.says {
			t.Errorf("%v: %v: %s", c.brokers, err, f.Fix)
		}
	}
}

func TestExplain_AnInvalidTopicIsExplainedOnce(t *testing.T) {
	for _, c := range []struct {
		err  error
		says bool
	}{{fmt.Errorf("topic x: %w", kerr.InvalidTopicException), true}, {&reasoned{kerr.InvalidTopicException, "why"}, false}} {
		var f *failure.Failure
		err := Explain(nil, c.err)
		if said := errors.As(err, &f) && strings.Contains(f.Fix, "up to 249 letters"); said != c.says {
			t.Errorf("%v: explained %v", err, said)
		}
	}
}

// reasoned is an error of the protocol with the broker's own words.
type reasoned struct {
	error
	why string
}

func (r *reasoned) Error() string { return r.why }
func (r *reasoned) Unwrap() error { return r.error }

// The size that the client reads from an HTTP answer is no fault of the broker.
func TestExplain_AnAdminListenerIsNoBroker(t *testing.T) {
	err := Explain([]string{"h:9644"}, errors.New("invalid large response size 1213486160 > limit 104857600; the four size bytes are 'HTTP' in ascii, the beginning of an HTTP response; is your broker port correct?"))
	var f *failure.Failure
	if !errors.As(err, &f) || f.Code != command.ExitFailed || err.Error() != "h:9644 speaks HTTP, not Kafka's protocol" || !strings.Contains(f.Fix, "admin listener") {
		t.Errorf("%v", err)
	}
}

// A client.properties of Kafka's tools is taken as it is: what is known counts, below
// flags; what is nothing here is named; a connection that lacks something is refused.
func TestClientConfig_TakesKafkasFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "client.properties")
	read := func(text string, options ...string) (ops.ClientConfig, string, error) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var said bytes.Buffer
		a := New(command.Program{Streams: command.Streams{Clock: clock.Real{}, Interrupts: func() <-chan os.Signal { return nil }, Err: &said, Env: []string{"HOLDFAST_CONFIG=" + file + ".none"}}})
		a.file, a.options = file, options
		c, err := a.ClientConfig()
		return c, said.String(), err
	}
	c, said, err := read("# of ours\nbootstrap.servers = a:1,b:2\nsecurity.protocol=PLAINTEXT\nclient.id=me\nacks=1\nkey.deserializer=x.Y\n", "acks=all")
	if err != nil || strings.Join(c.Brokers, " ") != "a:1 b:2" || c.ClientID != "me" || c.Acks != "all" {
		t.Errorf("%+v, %v", c, err)
	}
	if !strings.HasSuffix(said, "no effect here: key.deserializer\n") {
		t.Errorf("said %q", said)
	}
	if _, _, err := read("security.protocol=SASL_SSL\n"); err == nil || !strings.Contains(err.Error(), "needs a user and a password") {
		t.Errorf("%v", err)
	}
}

func TestSuggestedCommandsKeepTheClientFile(t *testing.T) {
	a := &App{Brokers: []string{"a:9092"}, file: "my client.properties"}
	want := "run `holdfast mirror status -b a:9092 -F 'my client.properties'`"
	if got := a.addTargetFlags("run `holdfast mirror status`"); got != want {
		t.Errorf("the advice is %q; want %q", got, want)
	}
}
