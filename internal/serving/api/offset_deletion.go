package api

// This file has the code shared by the requests that delete committed offsets. On a standby cluster, each deletion
// goes through package mirrorsvc first.

import (
	"context"

	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

// offsetDeletion is the deletion of one group's committed offsets.
type offsetDeletion struct {
	group   string
	topics  []string // Nil means all topics.
	refused kafka.ErrorCode
	call    func(*purgatory.Waiter) *groupsvc.Ticket
}

func (a *API) deleteOffsets(r *Request, answer func([]groupsvc.Outcome) wire.Message, parts ...offsetDeletion) (*Reply, Pending) {
	if a.o.Links != nil && a.o.Links.HasStandby() {
		return nil, a.later(r, groupWait, func(ctx context.Context) wire.Message {
			outcomes := make([]groupsvc.Outcome, len(parts))
			for i, p := range parts {
				if outcomes[i].Code = p.refused; p.refused == kafka.ErrNone {
					outcomes[i] = a.o.Links.DeleteOffsets(ctx, p.group, p.topics, p.call)
				}
			}
			return answer(outcomes)
		})
	}
	g, tickets := a.newGrouped(r, len(parts), groupWait), make([]*groupsvc.Ticket, len(parts))
	for i, p := range parts {
		if p.refused != kafka.ErrNone {
			tickets[i] = groupsvc.Refused(g.waiter, p.refused)
			continue
		}
		tickets[i] = g.inTime(r, func() *groupsvc.Ticket { return p.call(g.waiter) })
	}
	return g.await(answer, tickets...)
}
