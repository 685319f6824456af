package api

// This file has the code shared by ShareFetch and ShareAcknowledge. Package sharepartitionsvc processes both
// requests.

import (
	"strings"
	"time"

	"holdfast/internal/coordinator/sharegroup"
	"holdfast/internal/coordinator/sharepartitionsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/quota"
)

// pendingShare is a ShareFetch or ShareAcknowledge request in progress.
type pendingShare struct {
	a       *API
	request Request
	x       *sharepartitionsvc.Exchange
	answer  func(*pendingShare, []*sharepartitionsvc.Outcome) wire.Message
}

// shareRequest validates and authorizes the group and member of a share request, and returns a request to which the
// caller adds the partitions.
func (a *API) shareRequest(r *Request, group, member *string, epoch int32) (sharepartitionsvc.Request, *sharegroup.Refusal) {
	if group == nil {
		return sharepartitionsvc.Request{}, invalidShare("the group id is missing")
	}
	if no := a.shareRefusal(r, "Group", *group); no != nil {
		return sharepartitionsvc.Request{}, no
	}
	if member == nil || strings.TrimSpace(*member) == "" || len(*member) > sharegroup.MemberIDMax || len(*group) > sharegroup.NameMax {
		return sharepartitionsvc.Request{},
			invalidShare("the member id is empty or longer than 36 bytes, or the group id longer than 32,767")
	}
	c, key := r.Conn, r.Header.Key
	return sharepartitionsvc.Request{Group: *group, Member: *member, Principal: c.Principal, Connection: &c.shares,
		Epoch: epoch, Wake: c.Wake,
		CheckAccess: func(id kafka.TopicIDPartition) kafka.ErrorCode { return a.checkSharePartition(c, key, id) }}, nil
}

func invalidShare(why string) *sharegroup.Refusal {
	return &sharegroup.Refusal{Code: kafka.ErrInvalidRequest, Why: why}
}

// checkSharePartition returns ErrNone if the partition exists and the client may read it, and otherwise the error
// code.
func (a *API) checkSharePartition(c *Conn, key kafka.APIKey, id kafka.TopicIDPartition) kafka.ErrorCode {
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

// mergeDuplicates merges the acknowledgements of partitions that appear more than once in a request.
func mergeDuplicates(list []sharepartitionsvc.RequestPartition) (once []sharepartitionsvc.RequestPartition) {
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

func (a *API) beginShareRequest(r *Request, asked sharepartitionsvc.Request,
	answer func(*pendingShare, []*sharepartitionsvc.Outcome) wire.Message) (
	Pending, *sharegroup.Refusal) {
	asked.Partitions = mergeDuplicates(asked.Partitions)
	x, no := a.o.Dispatcher.Begin(asked)
	if no != nil {
		return nil, no
	}
	return &pendingShare{a: a, request: Request{Conn: r.Conn, Received: r.Received, Header: r.Header, work: r.work},
		x: x, answer: answer}, nil
}

// refusedShare counts a rejected share request. It also logs the error, unless the client can recover by opening a
// new session.
func (a *API) refusedShare(r *Request, no *sharegroup.Refusal) {
	a.fail(r)
	if no.Code != kafka.ErrShareSessionNotFound && no.Code != kafka.ErrInvalidShareSessionEpoch {
		a.complain(r, no.Code, "", no.Why)
	}
}

// Finish implements Pending.
func (s *pendingShare) Finish(expired bool) (*Reply, bool) {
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
func (s *pendingShare) Deadline() time.Time { return s.x.Deadline() }

// Abandon implements Pending.
func (s *pendingShare) Abandon() { s.x.Abandon() }

// Holds implements Pending.
func (s *pendingShare) Holds() bool { return false }

// Idle implements Pending.
func (s *pendingShare) Idle() bool { return s.x.IsIdle() }

// leaderOf returns the partition's current leader if the error shows that the client contacted the wrong broker,
// and noHint otherwise.
func leaderOf(h *hints, o *sharepartitionsvc.Outcome) leaderHint {
	if explains(o.Code) || explains(o.AckCode) {
		return h.byID(o.TopicID, o.Partition)
	}
	return noHint
}

// byTopic groups the outcomes by topic, in order of first appearance.
func byTopic(outcomes []*sharepartitionsvc.Outcome) (topics [][]*sharepartitionsvc.Outcome) {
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

// messageOf converts an error message to a nullable wire string, which is nil for "".
func messageOf(why string) *string {
	if why == "" {
		return nil
	}
	return &why
}
