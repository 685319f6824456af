package quorum

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"go.etcd.io/raft/v3"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// confirmations are the controller.Confirm commands that wait at the leader for a majority to acknowledge it. That is
// Raft's ReadIndex: one round of heartbeats, and no write to any disk.
type confirmations struct {
	last    uint64 // the id of the newest
	waiting []confirmation
	// settings is the newest entry that changed a setting, or the snapshot that this member started with.
	settings kafka.Offset
}

type confirmation struct {
	id    uint64
	index kafka.Offset // what was committed when it came; NoOffset until a majority has answered
	s     *submission
}

// ConfirmAt returns what was committed before the call, by the word of a controller that a majority has acknowledged
// since. It is one try at one node, for a caller whose own member does not run. *NotLeaderError says whom to ask instead.
func ConfirmAt(ctx context.Context, via Forwarder, node kafka.BrokerID) (controller.Confirmation, error) {
	command, err := controller.EncodeCommand(controller.Confirm())
	if err != nil {
		return controller.Confirmation{}, err
	}
	b, err := via.Submit(ctx, node, command)
	if err != nil {
		return controller.Confirmation{}, err
	}
	reply, err := decodeOutcome(b)
	return reply.Confirmation(), err
}

// confirm asks the voters. This member leads and has applied an entry of its own term.
func (c *core) confirm(s *submission) {
	switch {
	case c.store.membership.isAlone(c.id): // also while it waits for disk space, which retention may bring
		c.answerConfirmed(s)
	case c.stalled != nil:
		s.answer(controller.Reply{}, ErrNoSpace)
	default:
		y := &c.confirmations
		y.last++
		y.waiting = append(y.waiting, confirmation{id: y.last, index: kafka.NoOffset, s: s})
		c.node.ReadIndex(binary.BigEndian.AppendUint64(nil, y.last))
	}
}

// noteAcknowledged answers those for whom a majority has spoken, once what was committed then is applied.
func (c *core) noteAcknowledged(states []raft.ReadState) {
	y := &c.confirmations
	for _, state := range states {
		id := binary.BigEndian.Uint64(state.RequestCtx)
		if i := slices.IndexFunc(y.waiting, func(x confirmation) bool { return x.id == id }); i >= 0 {
			y.waiting[i].index = kafka.Offset(state.Index)
		}
	}
	for len(y.waiting) > 0 && y.waiting[0].index != kafka.NoOffset && y.waiting[0].index <= c.image.Offset() {
		c.answerConfirmed(y.waiting[0].s)
		y.waiting = y.waiting[1:]
	}
}

func (c *core) answerConfirmed(s *submission) {
	confirmed := controller.Confirmation{Committed: c.image.Offset(), Settings: c.confirmations.settings, ByMajority: true}
	s.answer(controller.Reply{Offset: confirmed.Committed, Confirmed: &confirmed}, nil)
}

// failConfirmations ends them with the leadership. Nothing was done, so they may be tried elsewhere.
func (c *core) failConfirmations(err error) {
	if errors.Is(err, ErrLeadershipLost) {
		err = &NotLeaderError{Leader: c.leaderNode()}
	}
	for _, x := range c.confirmations.waiting {
		x.s.answer(controller.Reply{}, err)
	}
	c.confirmations.waiting = nil
}

// noteSettings is a subscriber. A broker with a full disk stores no more entries, and must still be able to expire
// records: so only changes of settings count, not those of leaders, replicas, or which topics there are.
func (y *confirmations) noteSettings(d meta.Delta, to *meta.Image) {
	from := d.From()
	altered := func(id kafka.TopicID) bool {
		before, after := from.TopicByID(id), to.TopicByID(id)
		return before != nil && after != nil && !maps.Equal(before.Configs, after.Configs)
	}
	if d.ConfigsOfBrokers() || from.FeatureLevel() != to.FeatureLevel() || slices.ContainsFunc(d.TopicIDs(), altered) {
		y.settings = to.Offset()
	}
}
