//go:build rig

package operator_test

import (
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"testing"
	"time"

	"holdfast/tests/operator"
	"holdfast/tests/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

// holds runs a campaign that must find nothing. A full one goes on for the given time.
func holds(t *testing.T, c operator.Campaign, full time.Duration, what string) {
	t.Helper()
	began := time.Now()
	c.Seed, c.Binary, c.Rounds = rig.Seed(t), rig.Binary(t), rig.Rounds(t, c.Rounds, math.MaxInt)
	if rig.Full() {
		c.Deadline = began.Add(full)
	}
	got, err := c.Go(t)
	if err != nil {
		t.Error(err)
	}
	if got.Kept == 0 {
		t.Error("no record had to be kept: the campaign has shown nothing")
	}
	t.Logf("actions: %v", got.Actions)
	rig.Record(t, rig.Result{What: what, Seed: c.Seed, Rounds: got.Rounds, Acknowledged: got.Acknowledged,
		Figures: fmt.Sprintf("%d records found where they had to be", got.Kept), Seconds: time.Since(began).Seconds()})
}

func TestOperatorDeletesNothingByAccident(t *testing.T) {
	t.Parallel()
	actions := slices.Concat(operator.Settings, operator.Chores)
	holds(t, operator.Campaign{Actions: actions, Rounds: 6}, 30*time.Minute, "an operator's actions in a drawn order, under load")
}

// Finalising is one action in seventeen, so that most of the others come before it.
func TestOperatorGoesBackBeforeFinalising(t *testing.T) {
	t.Parallel()
	actions := slices.Concat(slices.Repeat(operator.Settings, 3), slices.Repeat([]operator.Action{operator.GoBackAndUp}, 4),
		[]operator.Action{operator.FinaliseLevel})
	c := operator.Campaign{Before: rig.BinaryOf(t, rig.ReleasedLast), Actions: actions, Rounds: 4}
	holds(t, c, 5*time.Minute, "settings and files change after an upgrade, and brokers go back to the release before")
}

// The release before has none of the fixes, so the checks have to fail on it.
func TestOperatorFindsTheFaultsOfTheReleaseBefore(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		action operator.Action
		want   error
	}{
		{operator.ShortFile, operator.ErrGone},
		{operator.TrimAlone, operator.ErrBack},
		{operator.RestoreDrill, operator.ErrEnded},
		{operator.RemoveAVoter, operator.ErrNotServing},
	} {
		t.Run(c.action.Name, func(t *testing.T) {
			t.Parallel()
			campaign := operator.Campaign{Seed: rig.Seed(t), Binary: rig.BinaryOf(t, rig.ReleasedLast), Actions: []operator.Action{c.action},
				Rounds: 8, Patience: 15 * time.Second}
			got, err := campaign.Go(t)
			if !errors.Is(err, c.want) || got.Rounds == 0 {
				t.Errorf("after %d rounds: %v, want %q", got.Rounds, err, c.want)
			}
			t.Logf("found: %.300v", err)
			rig.Record(t, rig.Result{What: "planted fault " + c.action.Name + ": caught", Seed: campaign.Seed, Rounds: got.Rounds})
		})
	}
}
