package api

// RaftMessages, key 30003, with a question: a starting broker asks what this voter recalls of its data directory.

import (
	"context"
	"slices"

	"holdfast/internal/protocol/wire"
)

func (d *Door) recall(r *Request, q *wire.RaftMessagesRequest) Pending {
	question := slices.Clone(q.Question) // the frame ends with Begin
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
