package cluster_test

import (
	"errors"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
	"holdfast/tests/harness/brokertest"
)

// In these tests, brokers 1 and 2 write ten records after an outage, and trim the log before broker 3 returns with its
// eleven. It ends below the new log start, or exactly there.
var trims = map[string]int64{"below the start": 15, "at the start": 11}

// trimAndCutPower trims the log to `start`. The power cut after that erases the evidence of a restore.
func trimAndCutPower(t *testing.T, start int64, whileDown func(*brokertest.Broker)) func(*brokertest.Cluster) {
	return func(f *brokertest.Cluster) {
		c := f.Client()
		defer c.Close()
		for range 10 {
			f.Must(c.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("new")}).FirstErr())
		}
		var trim kadm.Offsets
		trim.AddOffset("orders", 0, start, -1)
		if trimmed, err := kadm.NewClient(c).DeleteRecords(t.Context(), trim); err != nil || trimmed.Error() != nil {
			t.Fatalf("trim: %v, %v", trimmed, err)
		}
		<-time.After(2 * time.Minute)
		early := f.Brokers[:2]
		for _, b := range early {
			b.PowerCut(2)
		}
		for _, b := range early {
			whileDown(b)
		}
		startFor(time.Minute, early...)
		<-time.After(20 * time.Second)
	}
}

func keepDisk(*brokertest.Broker) {}

// writeAndWait lets the followers learn that the eleventh record is committed.
func writeAndWait(f *brokertest.Cluster, c *kgo.Client) {
	f.Produce(c, "orders", 0, 10, 11)
	<-time.After(time.Minute)
}

func wantKeptOffline(t *testing.T, f *brokertest.Cluster, late *brokertest.Broker, reason string) {
	t.Helper()
	if c := late.Check("diverged"); !strings.Contains(c.Reason, reason) {
		t.Errorf("health says %+v, want %q", c, reason)
	}
	f.Must(late.Stop())
	if got := len(late.Pairs("orders-0")); got != 11 {
		t.Errorf("the follower has %d records, want 11", got)
	}
}

func wantAllInSync(f *brokertest.Cluster) {
	c := f.Client()
	defer c.Close()
	f.AwaitISR(c, "orders", 0, 3)
}

func TestRestored_ATrimDoesNotHideACommittedRecord(t *testing.T) {
	for name, start := range trims {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				f, late := outage{brokers: 3, write: writeAndWait, whileAway: trimAndCutPower(t, start, keepDisk)}.play(t)
				defer f.StopAll()
				wantKeptOffline(t, f, late, "orders-0 from offset 10.")
			})
		})
	}
}

func TestRestored_ATrimDoesNotHideATail(t *testing.T) {
	for name, start := range trims {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				f, late := outage{brokers: 3, whileAway: trimAndCutPower(t, start, keepDisk)}.play(t)
				defer f.StopAll()
				c := f.Brokers[0].Check("set aside")
				if !strings.Contains(c.Reason, "orders-0 offsets 10 to 10") || len(late.Tails()) != 1 {
					t.Errorf("health says %+v, and the follower has set aside %q", c, late.Tails())
				}
				wantAllInSync(f)
			})
		})
	}
}

func TestRestored_ATrimAfterAPowerCutRaisesNoAlarm(t *testing.T) {
	for name, start := range trims {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				f, late := outage{brokers: 3, isNotRestored: true, whileAway: trimAndCutPower(t, start, keepDisk)}.play(t)
				defer f.StopAll()
				wantAllInSync(f)
				if failed := f.FailedChecks(); len(failed) > 0 || len(late.Tails()) > 0 {
					t.Errorf("health says %q, and the follower has set aside %q", failed, late.Tails())
				}
			})
		})
	}
}

// Nothing was restored here, but no broker can know that. The operator then moves the replica away, as the guide says.
func TestRestored_AFollowerKeepsWhatItsLeaderCannotCompare(t *testing.T) {
	for name, start := range trims {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				dir := path.Join(brokertest.DataDir, "orders-0")
				forgetEpochs := func(b *brokertest.Broker) { // Release 0.7.0 leaves such a file.
					file := path.Join(dir, logfile.NameEpochs)
					stored, err := vfs.ReadFile(b.Env.FS, file, logfile.EpochsFileMax)
					epochs, decodeErr := logfile.DecodeEpochs(stored)
					clamped := epochs.CutPrefix(kafka.Offset(start)).Encode()
					if err := errors.Join(err, decodeErr, vfs.WriteFile(b.Env.FS, file, clamped)); err != nil {
						t.Fatal(err)
					}
				}
				f, late := outage{brokers: 3, isNotRestored: true, whileAway: trimAndCutPower(t, start, forgetEpochs)}.play(t)
				defer f.StopAll()
				wantKeptOffline(t, f, late, "these replicas stay offline: orders-0.")
				f.Must(late.Env.FS.Rename(dir, "/orders-0"))
				f.StartAll()
				wantAllInSync(f)
				if failed := f.FailedChecks(); len(failed) > 0 {
					t.Errorf("health says %q", failed)
				}
			})
		})
	}
}
