package cluster_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/tests/harness/brokertest"
)

// restartWith restarts the given brokers one by one, with the KEY, VALUE pairs in `lines` as their settings.
func restartWith(f *brokertest.Cluster, c *kgo.Client, boxes []*brokertest.Broker, lines ...string) {
	f.T.Helper()
	for _, b := range boxes {
		f.AwaitISR(c, "t", 0, 3)
		if err := b.Stop(); err != nil {
			f.T.Error(err)
		}
		b.Settings = nil
		for i := 0; i < len(lines); i += 2 {
			b.Settings = append(b.Settings, brokertest.Setting(lines[i], lines[i+1]))
		}
		f.StartAll()
	}
	f.AwaitISR(c, "t", 0, 3)
}

// startOfT waits for several retention checks, and returns the log start offset of topic "t".
func startOfT(f *brokertest.Cluster, c *kgo.Client) int64 {
	f.T.Helper()
	<-time.After(5 * time.Second)
	start, _ := brokertest.LogBounds(f.T, c, "t")
	return start
}

// retentionOn returns the value of log.retention.ms that each broker reports.
func retentionOn(f *brokertest.Cluster, c *kgo.Client) (values []string) {
	f.T.Helper()
	all, err := kadm.NewClient(c).DescribeBrokerConfigs(f.T.Context(), 1, 2, 3)
	if err != nil {
		f.T.Fatal(err)
	}
	for _, r := range all {
		for _, s := range r.Configs {
			if s.Key == config.RetentionMsKey {
				values = append(values, s.MaybeValue())
			}
		}
	}
	return values
}

// The only broker with unlimited retention loses its config file. No record may be deleted.
func TestPolicy_DeletesNothingThatABrokerKept(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 3001, AdminListeners: true,
			Settings: []string{"log.retention.check.interval.ms", "1000"}})
		f.StartAll()
		c := f.Client()
		f.CreateTopic(c, "t", 1, 3)
		others := f.Brokers[:2]
		restartWith(f, c, others, config.RetentionMsKey, "1000")
		restartWith(f, c, f.Brokers[2:], "log.retention.hours", "-1")
		f.Produce(c, "t", 0, 0, 10)
		wantKept := func(when, says string) {
			t.Helper()
			if start := startOfT(f, c); start != 0 {
				t.Fatalf("%s: the topic begins at %d", when, start)
			}
			if _, body := others[0].Get("/v1/status"); !strings.Contains(body, says) {
				t.Errorf("%s: health does not say %q: %s", when, says, body)
			}
		}
		wantKept("with files that differ", "1000 on brokers 1, 2; -1 on broker 3. In force is -1, as on broker 3")
		restartWith(f, c, f.Brokers[2:])
		wantKept("after broker 3 has lost its file", "In force is -1, the stored default")
		if got := strings.Join(retentionOn(f, c), " "); got != "-1 -1 -1" {
			t.Errorf("the brokers describe log.retention.ms as %s", got)
		}
		brokertest.AlterCluster(t, kadm.NewClient(c), config.DeletionPausedKey, "true")
		restartWith(f, c, f.Brokers[2:], config.RetentionMsKey, "1000")
		wantKept("during a pause", "deletion.paused=true")
		brokertest.AlterCluster(t, kadm.NewClient(c), config.DeletionPausedKey, "false")
		if start := startOfT(f, c); start != 10 {
			t.Errorf("all files say a second: the topic begins at %d", start)
		}
	})
}
