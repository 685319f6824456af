package api

// recall handles a RaftMessages request (key 30003) that carries a question. A starting broker asks what this voter
// remembers of the broker's data directory, to detect a directory that was restored from a backup.

import (
	"context"
	"slices"

	"holdfast/internal/protocol/wire"
)

func (d *Door) recall(r *Request, q *wire.RaftMessagesRequest) Pending {
	question := slices.Clone(q.Question) // Copy, because the request buffer is reused after Begin returns.
	return later(r, shortWaitMax, func(ctx context.Context) wire.Message {
		out := wire.NewRaftMessagesResponse()
		if d.o.Services.Recall == nil {
			out.ErrorCode = notThere
			return &out
		}
		var err error
		if out.Answer, err = d.o.Services.Recall(ctx, question); err != nil {
			out.ErrorCode, out.ErrorMessage = notThere, new(err.Error())
		}
		return &out
	})
}
