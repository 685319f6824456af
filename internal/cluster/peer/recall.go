package peer

import (
	"context"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Recall implements quorum.RecallSender: it sends a starting controller's query about its own data directory to a voter.
// It uses the connection for commands, because the reply may have to wait for the voter's disk.
func (m *Members) Recall(ctx context.Context, voter kafka.BrokerID, question []byte) ([]byte, error) {
	q, out := m.request(), wire.NewRaftMessagesResponse()
	q.Question = question
	if err := m.p.For(voter, Command).Do(ctx, wire.KeyRaftMessages, 0, q, &out); err != nil {
		return nil, err
	}
	return out.Answer, refusal(out.ErrorCode, out.ErrorMessage)
}
