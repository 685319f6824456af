package mirror

import (
	"context"
	"errors"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/mirrorcall"
)

var returnPhases = map[mirrorcall.ReturnPhase]meta.ReturnPhase{
	mirrorcall.Returning: meta.Returning, mirrorcall.Returned: meta.Returned, mirrorcall.Reopened: meta.Reopened,
}

// storeFailbackStep stores one step of a failback in the metadata. The command-line client does all other work of
// the failback, because no broker writes to a source.
func stepBack(ctx context.Context, call mirrorcall.Call, submit Submit) error {
	step := call.Step
	if step == nil {
		return errors.New("the call names no step of a way back")
	}
	command := controller.ReturnTopics{Link: call.Link, To: returnPhases[step.To], Producer: step.Producer, Force: step.Force}
	for _, t := range step.Topics {
		asked := controller.ReturnedTopic{ID: t.ID, Attempt: t.Attempt, IsLost: t.IsLost, IsAllLost: t.IsAllLost}
		for _, e := range t.Ends {
			asked.Ends = append(asked.Ends, meta.ReturnedEnd(e))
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
func backOf(t *meta.Topic) (b mirrorcall.Back) {
	if t.Mirror.IsCopying() {
		return b
	}
	b.Skip, b.Diverged, b.Even = t.Mirror.Skip, len(t.Mirror.Diverged) > 0, t.Mirror.Even
	for _, p := range t.Partitions {
		b.Epochs = append(b.Epochs, p.LeaderEpoch)
	}
	if r := t.Mirror.Return; r != nil {
		b.Phase, b.Attempt, b.Producer = mirrorcall.ReturnPhase(r.Phase.String()), r.Attempt, r.Producer
		for _, e := range r.Ends {
			b.Ends = append(b.Ends, mirrorcall.ReturnedEnd(e))
		}
	}
	return b
}
