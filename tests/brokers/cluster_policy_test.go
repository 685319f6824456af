package brokers_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
)

// restartWith restarts the given brokers one by one, with the KEY, VALUE pairs in `lines` as their settings.
func (f *flock) restartWith(c *kgo.Client, boxes []*box, lines ...string) {
	f.t.Helper()
	for _, b := range boxes {
		f.awaitISR(c, "t", 0, 3)
		if err := b.stop(); err != nil {
			f.t.Error(err)
		}
		b.extra, b.level = nil, 0
		for i := 0; i < len(lines); i += 2 {
			b.extra = append(b.extra, setting(lines[i], lines[i+1]))
		}
		f.startAll()
	}
	f.awaitISR(c, "t", 0, 3)
}

// startOfT waits for several retention checks, and returns the log start offset of topic "t".
func (f *flock) startOfT(c *kgo.Client) int64 {
	f.t.Helper()
	<-time.After(5 * time.Second)
	start, _ := (&rig{t: f.t}).marks(c, "t")
	return start
}

// retentionOn returns the value of log.retention.ms that each broker reports.
func (f *flock) retentionOn(c *kgo.Client) (values []string) {
	f.t.Helper()
	all, err := kadm.NewClient(c).DescribeBrokerConfigs(f.t.Context(), 1, 2, 3)
	if err != nil {
		f.t.Fatal(err)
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

// The only broker with unlimited retention is down while the upgrade is finalized, and later loses its config file.
// No record may be deleted.
func TestPolicy_FinalisingDeletesNothingThatABrokerKept(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 3001, 3, "log.retention.check.interval.ms", "1000")
		f.doors = true
		for _, b := range f.boxes {
			b.level = meta.LevelCompaction
		}
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "t", 1, 3)
		retaining, others := f.boxes[2], f.boxes[:2]
		f.restartWith(c, others, config.RetentionMsKey, "1000")
		f.restartWith(c, f.boxes[2:], "log.retention.hours", "-1")
		if err := retaining.stop(); err != nil {
			t.Error(err)
		}
		if said := f.finalize(c); said != "" {
			t.Fatal(said)
		}
		f.produce(c, "t", 0, 0, 10)
		wantKept := func(when, says string) {
			t.Helper()
			if start := f.startOfT(c); start != 0 {
				t.Fatalf("%s: the topic begins at %d", when, start)
			}
			if _, body := f.get(others[0], "/v1/status"); !strings.Contains(body, says) {
				t.Errorf("%s: health does not say %q: %s", when, says, body)
			}
		}
		wantKept("before broker 3 has stated", "what the file of broker 3 keeps")
		f.startAll()
		wantKept("with files that differ", "1000 on brokers 1, 2; -1 on broker 3. In force is -1, as on broker 3")
		f.restartWith(c, f.boxes[2:])
		wantKept("after broker 3 has lost its file", "In force is -1, the stored default")
		if got := strings.Join(f.retentionOn(c), " "); got != "-1 -1 -1" {
			t.Errorf("the brokers describe log.retention.ms as %s", got)
		}
		alterCluster(t, kadm.NewClient(c), config.DeletionPausedKey, "true")
		f.restartWith(c, f.boxes[2:], config.RetentionMsKey, "1000")
		wantKept("during a pause", "deletion.paused=true")
		alterCluster(t, kadm.NewClient(c), config.DeletionPausedKey, "false")
		if start := f.startOfT(c); start != 10 {
			t.Errorf("all files say a second: the topic begins at %d", start)
		}
	})
}
