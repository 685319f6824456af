package api

// What ShareFetch and ShareAcknowledge have in common. Package dispatch answers both.

import (
	"strings"
	"time"

	"holdfast/internal/coordinator/dispatch"
	"holdfast/internal/coordinator/share"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/quota"
)

// sharing is such a request from its acknowledgements to its reply.
type sharing struct {
	a       *API
	request Request
	x       *dispatch.Exchange
	answer  func(*sharing, []*dispatch.Outcome) wire.Message
}

// shareRequest checks who asks. The caller adds what for.
func (a *API) shareRequest(r *Request, group, member *string, epoch int32) (dispatch.Request, *share.Refusal) {
	if group == nil {
		return dispatch.Request{}, invalidShare("the group id is missing")
	}
	if no := a.shareRefusal(r, "Group", *group); no != nil {
		return dispatch.Request{}, no
	}
	if member == nil || strings.TrimSpace(*member) == "" || len(*member) > share.MemberIDMax || len(*group) > share.NameMax {
		return dispatch.Request{}, invalidShare("the member id is empty or longer than 36 bytes, or the group id longer than 32,767")
	}
	c, key := r.Conn, r.Header.Key
	return dispatch.Request{Group: *group, Member: *member, Principal: c.Principal, Connection: &c.shares, Epoch: epoch, Wake: c.Wake,
		Refusal: func(id kafka.TopicIDPartition) kafka.ErrorCode { return a.shareable(c, key, id) }}, nil
}

func invalidShare(why string) *share.Refusal {
	return &share.Refusal{Code: kafka.ErrInvalidRequest, Why: why}
}

// shareable says whether a partition exists, and the client may read it.
func (a *API) shareable(c *Conn, key kafka.APIKey, id kafka.TopicIDPartition) kafka.ErrorCode {
	t := a.o.Quorum.Image().Served().TopicByID(id.TopicID)
	if t == nil {
		return kafka.ErrUnknownTopicID
	}
	if code := a.refusal(c, key, "Topics", t.Name); code != kafka.ErrNone {
		return code
	}
	if _, ok := t.Partition(id.Partition); !ok {
		return kafka.ErrUnknownTopicOrPartition
	}
	return kafka.ErrNone
}

// namedOnce gathers the acknowledgements of partitions that a request names several times.
func namedOnce(list []dispatch.Named) (once []dispatch.Named) {
	places := make(map[kafka.TopicIDPartition]int, len(list))
	for _, named := range list {
		if i, again := places[named.TopicIDPartition]; again {
			once[i].Acks = append(once[i].Acks, named.Acks...)
			continue
		}
		places[named.TopicIDPartition], once = len(once), append(once, named)
	}
	return once
}

func (a *API) beginSharing(r *Request, asked dispatch.Request, answer func(*sharing, []*dispatch.Outcome) wire.Message) (
	Pending, *share.Refusal) {
	asked.Partitions = namedOnce(asked.Partitions)
	x, no := a.o.Dispatcher.Begin(asked)
	if no != nil {
		return nil, no
	}
	return &sharing{a: a, request: Request{Conn: r.Conn, Received: r.Received, Header: r.Header, work: r.work}, x: x, answer: answer}, nil
}

// refusedShare counts a refusal, and names those in the log that a new session does not cure.
func (a *API) refusedShare(r *Request, no *share.Refusal) {
	a.fail(r)
	if no.Code != kafka.ErrShareSessionNotFound && no.Code != kafka.ErrInvalidShareSessionEpoch {
		a.complain(r, no.Code, "", no.Why)
	}
}

// Finish implements Pending.
func (s *sharing) Finish(expired bool) (*Reply, bool) {
	s.request.waits(false)
	if !s.x.Poll(expired) {
		s.request.waits(true)
		return nil, false
	}
	defer s.x.Release()
	if w := s.request.work; w != nil {
		w.Spend(quota.ConsumedBytes, float64(s.x.Bytes()))
	}
	return respond(&s.request, s.answer(s, s.x.End(millis(s.request.throttle())))), true
}

// Deadline implements Pending.
func (s *sharing) Deadline() time.Time { return s.x.Deadline() }

// Abandon implements Pending.
func (s *sharing) Abandon() { s.x.Abandon() }

// Holds implements Pending.
func (s *sharing) Holds() bool { return false }

// Idle implements Pending.
func (s *sharing) Idle() bool { return s.x.IsIdle() }

// leaderOf is who leads a partition that a client has asked the wrong broker about.
func leaderOf(h *hints, o *dispatch.Outcome) leaderHint {
	if explains(o.Code) || explains(o.AckCode) {
		return h.byID(o.TopicID, o.Partition)
	}
	return noHint
}

// byTopic gathers outcomes by their topics, in the order of their first.
func byTopic(outcomes []*dispatch.Outcome) (topics [][]*dispatch.Outcome) {
	places := map[kafka.TopicID]int{}
	for _, o := range outcomes {
		i, known := places[o.TopicID]
		if !known {
			i, places[o.TopicID], topics = len(topics), len(topics), append(topics, nil)
		}
		topics[i] = append(topics[i], o)
	}
	return topics
}

// messageOf is nil for no text.
func messageOf(why string) *string {
	if why == "" {
		return nil
	}
	return &why
}
