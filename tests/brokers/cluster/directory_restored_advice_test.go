package cluster_test

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/ops"
	"holdfast/internal/ops/doctor"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/logtest"
)

// saysToWait matches the texts about a replica that catches up by itself.
var saysToWait = regexp.MustCompile(`left to copy|not in sync yet|caught up|catching up|let broker \d catch up|--wait`)

func wantNoWait(t *testing.T, who, got string, want ...string) {
	t.Helper()
	if found := saysToWait.FindString(got); found != "" {
		t.Errorf("%s says %q, want no advice to wait:\n%s", who, found, got)
	}
	for _, text := range want {
		if !strings.Contains(got, text) {
			t.Errorf("%s says:\n%s\nwant %q in it", who, got, text)
		}
	}
}

// Brokers 1 and 2 are restored from snapshots, and the replica on broker 3 goes offline.
func TestRestored_NobodyWaitsForADivergedReplica(t *testing.T) {
	const advice = "keep the data directory of broker 3, and take the steps in the `diverged` line of `holdfast cluster health`"
	loseEpochs := func(b *brokertest.Broker) {
		err := b.Env.FS.Remove(path.Join(brokertest.DataDir, "orders-0", logfile.NameEpochs))
		if err != nil {
			t.Errorf("remove the leader epochs: %v", err)
		}
	}
	for name, x := range map[string]struct {
		whileDown func(*brokertest.Broker)
		step      string
	}{
		"the leader lacks records":  {keepDisk, "`holdfast topic recover orders -p 0`"},
		"the leader cannot compare": {loseEpochs, "`holdfast topic elect orders -p 0 --leader "},
	} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				withLog := func(f *brokertest.Cluster) { f.Brokers[0].Log = &logtest.Buffer{} }
				o := outage{brokers: 3, write: writeAndWait, whileDown: withLog, whileAway: trimAndCutPower(t, 15, x.whileDown)}
				f, late := o.play(t)
				defer f.StopAll()
				m, first := &mesh{Cluster: f}, f.Brokers[0]
				wantNoWait(t, "health", m.health(first), "broker 3, diverged: ", x.step)
				listed := m.status(late).Diverged.Listed
				if !slices.Equal(listed, []string{"orders-0"}) {
					t.Errorf("diverged replicas in the status = %q, want orders-0", listed)
				}

				m.ask(first, func(ctx context.Context, c *ops.Conn, adm *kadm.Client) error {
					ids := []kafka.BrokerID{first.ID}
					seen, err := c.SurveyStop(ctx, adm, ids)
					if err != nil {
						return err
					}
					stop, replace := seen.CanStop(ids), seen.CanReplace(first.ID)
					if stop.Worst() != finding.Problem || len(replace.Reasons) == 0 {
						t.Errorf("can-stop says %+v and upgrade-check %+v, want both to refuse", stop, replace)
					}
					wantNoWait(t, "can-stop", fmt.Sprint(stop.Obstacles), advice)
					wantNoWait(t, "upgrade-check", fmt.Sprint(replace.Reasons, replace.Advice), advice)

					report, err := doctor.OfTopic(ctx, c, adm, "orders")
					wantNoWait(t, "the doctor", doctorsAdvice(report), advice)
					return err
				})

				<-time.After(11 * time.Minute) // This is longer than ready.in.sync.wait.ms.
				wantNoWait(t, "broker 3, later", late.Check("replicas").Reason, "has diverged", "ready anyway")

				f.Must(first.Stop())
				if strings.Contains(first.Log.String(), "waiting before the stop") {
					t.Errorf("broker 1 has delayed its shutdown, want it not to wait for broker 3:\n%s", first.Log)
				}
			})
		})
	}
}

func doctorsAdvice(report risk.TopicReport) (text string) {
	for _, f := range report.Findings {
		text += fmt.Sprintln(f.Why, "|", f.Fix, "|", f.Commands)
	}
	return text
}
