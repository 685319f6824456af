package mirrorsvc

import (
	"context"
	"errors"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/mirrorcall"
)

var failbackPhases = map[mirrorcall.FailbackPhase]meta.FailbackPhase{
	mirrorcall.FailingBack: meta.FailingBack, mirrorcall.FailedBack: meta.FailedBack, mirrorcall.Reopened: meta.Reopened,
}

// storeFailbackStep stores one step of a failback in the metadata. The command-line client does all other work of
// the failback, because no broker writes to a source.
func storeFailbackStep(ctx context.Context, call mirrorcall.Call, submit Submit) error {
	step := call.Step
	if step == nil {
		return errors.New("the call names no step of a failback")
	}
	command := controller.AdvanceFailback{Link: call.Link, To: failbackPhases[step.To], Producer: step.Producer, Force: step.Force}
	for _, t := range step.Topics {
		asked := controller.FailbackTopic{ID: t.ID, Attempt: t.Attempt, IsLost: t.IsLost, IsAllLost: t.IsAllLost}
		for _, e := range t.Ends {
			asked.Ends = append(asked.Ends, meta.FailbackEnd(e))
		}
		command.Topics = append(command.Topics, asked)
	}
	for _, t := range step.Staying {
		command.Staying = append(command.Staying, controller.StayingTopic(t))
	}
	_, err := submit(ctx, command)
	return err
}

// failbackStateOf returns the failback state of a promoted topic, or the zero value for a topic that is still being
// copied.
func failbackStateOf(t *meta.Topic) (b mirrorcall.FailbackState) {
	if t.Mirror.IsCopying() {
		return b
	}
	b.Skip, b.Diverged, b.GroupDigests = t.Mirror.Skip, len(t.Mirror.Diverged) > 0, t.Mirror.GroupMarks
	for _, p := range t.Partitions {
		b.Epochs = append(b.Epochs, p.LeaderEpoch)
	}
	if r := t.Mirror.Failback; r != nil {
		b.Phase, b.Attempt, b.Producer = mirrorcall.FailbackPhase(r.Phase.String()), r.Attempt, r.Producer
		for _, e := range r.Ends {
			b.Ends = append(b.Ends, mirrorcall.FailbackEnd(e))
		}
	}
	return b
}
