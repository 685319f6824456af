package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops"
)

// beginRemovedSettings repeatedly removes and restores the one setting that keeps a topic's records from expiring. No
// record may go until the operator confirms the removal.
func beginRemovedSettings(w *world) func() {
	restore := oneOf(w.dice("removed setting"), kadm.AlterConfig{Name: "retention.groups", Value: new("absent")},
		kadm.AlterConfig{Name: "cleanup.policy", Value: new("")})
	remove := kadm.AlterConfig{Op: kadm.DeleteConfig, Name: restore.Name}
	s := w.main.newStream("reconciled", 1, "segment.bytes", smallSegments, "retention.ms", "1000", restore.Name, *restore.Value)
	alter := func(verb string, change kadm.AlterConfig, dice *rand.Rand) {
		w.main.operate(fmt.Sprintf("%s %s of %s", verb, change.Name, s.topic), dice, func(ctx context.Context, c *ops.Conn) error {
			return alterationError(kadm.NewClient(c.Client).AlterTopicConfigs(ctx, []kadm.AlterConfig{change}, s.topic))
		})
	}
	w.repeat("removed settings", 6*time.Second, func(dice *rand.Rand) {
		s.writeRecords(5, dice)
		if dice.IntN(2) == 0 {
			alter("restore", restore, dice)
		}
		alter("remove", remove, dice)
	})
	return func() {
		if len(s.judge()) == 0 {
			return
		}
		admin := w.main.client()
		defer admin.Close()
		w.insist("records expire after the removal is confirmed", func(ctx context.Context) error {
			if err := alterationError(ops.AlterTopicsNow(ctx, admin, []kadm.AlterConfig{remove}, s.topic)); err != nil {
				return err
			}
			starts, err := w.main.admin.ListStartOffsets(ctx, s.topic)
			if start, _ := starts.Lookup(s.topic, 0); start.Offset <= 0 {
				return errors.Join(fmt.Errorf("%s starts at %d", s.topic, start.Offset), err)
			}
			return nil
		})
		w.meet("removed-settings")
	}
}

func alterationError(answers kadm.AlterConfigsResponses, err error) error {
	for _, a := range answers {
		err = errors.Join(err, a.Err)
	}
	return err
}
