package api

// OffsetCommit, key 8, versions 0 to 10.
//
//	1 members and generations; a timestamp, which does not count; 2 a retention time
//
//	5 no retention time; 6 leader epoch (KIP-320); 7 static members (KIP-345)
//	8 flexible; 9 member epoch of the new protocol (KIP-848); 10 topic ids
//
// Behaviours: it is answered when the offsets are as durable as any acknowledged
// record. Partitions that do not exist are refused one by one.
//
// Deviations from Apache Kafka:
//   - Versions 0 and 1, which Kafka 4 has removed, are answered for older clients.
//   - On a full disk the answer is COORDINATOR_NOT_AVAILABLE until there is space.
//   - A commit larger than a batch is INVALID_COMMIT_OFFSET_SIZE.

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/operation"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/audit"
	"holdfast/internal/serving/auditevents"
)

func (a *API) offsetCommit(r *Request, q *wire.OffsetCommitRequest) (*Reply, Pending) {
	if !a.may(r.Conn, r.Header.Key, "Group", q.Group) {
		return respond(r, a.noteCommit(r, q, newCommitting(a, r, q).response(kafka.ErrGroupAuthorizationFailed, nil))), nil
	}
	c := newCommitting(a, r, q)
	if len(c.known) == 0 {
		return respond(r, a.noteCommit(r, q, c.response(kafka.ErrNone, nil))), nil
	}
	accepted := *q
	accepted.Topics = c.known
	a.checkBeforeCommit(&accepted)
	from := connectionOf(r)
	if q.Generation < 0 && q.MemberID == mirrorcall.FailbackMember {
		from = "" // Like a mirror's offsets, these are no position that a consumer has kept from an earlier log.
		accepted.MemberID = ""
	}
	g := a.newGrouped(r, 1, a.settings().OffsetsCommitTimeout)
	return g.await(func(parts []groupsvc.Outcome) wire.Message {
		if parts[0].Code != kafka.ErrNone {
			return c.response(parts[0].Code, nil)
		}
		return a.noteCommit(&g.request, q, c.response(kafka.ErrNone, parts[0].Value.(*wire.OffsetCommitResponse)))
	}, a.o.Coord.CommitFrom(g.waiter, from, r.Header.Version, &accepted))
}

// committing is an OffsetCommit with what is wrong about its partitions.
type committing struct {
	q       *wire.OffsetCommitRequest
	names   []string                    // by topic of the request, empty where there is none
	refused []map[int32]kafka.ErrorCode // by topic of the request
	known   []wire.OffsetCommitRequestTopic
}

func newCommitting(a *API, r *Request, q *wire.OffsetCommitRequest) *committing {
	c := &committing{q: q, names: make([]string, len(q.Topics)), refused: make([]map[int32]kafka.ErrorCode, len(q.Topics))}
	image := a.o.Quorum.Image()
	byID := r.Header.Version >= 10 || r.Header.Key == wire.KeyTxnOffsetCommit && r.Header.Version >= txnCommitHasTopicIDs
	for i := range q.Topics {
		in := &q.Topics[i]
		t, code := a.topicOf(r, image, in.Topic, in.TopicID, byID)
		out := wire.OffsetCommitRequestTopic{}
		if t != nil {
			out.Topic, out.TopicID = t.Name, t.ID
			c.names[i] = t.Name
		}
		c.refused[i] = map[int32]kafka.ErrorCode{}
		for _, p := range in.Partitions {
			switch {
			case code != kafka.ErrNone:
				c.refused[i][p.Partition] = code
			case p.Partition < 0 || int(p.Partition) >= len(t.Partitions):
				c.refused[i][p.Partition] = kafka.ErrUnknownTopicOrPartition
			default:
				out.Partitions = append(out.Partitions, p)
			}
		}
		if len(out.Partitions) > 0 {
			c.known = append(c.known, out)
		}
	}
	return c
}

// topicOf finds a topic by id or by name and asks whether the client may use it so.
func (a *API) topicOf(r *Request, image *meta.Image, name string, id [16]byte, byID bool) (*meta.Topic, kafka.ErrorCode) {
	var t *meta.Topic
	if byID {
		if t = image.Served().TopicByID(id); t == nil {
			return nil, kafka.ErrUnknownTopicID
		}
		name = t.Name
	}
	if code := a.refusal(r.Conn, r.Header.Key, "Topics", name); code != kafka.ErrNone {
		return nil, code
	}
	if t == nil {
		t = image.Served().TopicByName(name)
	}
	if t == nil {
		return nil, kafka.ErrUnknownTopicOrPartition
	}
	return t, kafka.ErrNone
}

// response answers every partition of the request, in its order: with what is
// wrong about it, with code, or with what the coordinator said.
func (c *committing) response(code kafka.ErrorCode, from *wire.OffsetCommitResponse) *wire.OffsetCommitResponse {
	type place struct {
		topic string
		index int32
	}
	said := map[place]int16{}
	if from != nil {
		for _, t := range from.Topics {
			for _, p := range t.Partitions {
				said[place{t.Topic, p.Partition}] = p.ErrorCode
			}
		}
	}
	out := wire.NewOffsetCommitResponse()
	for i := range c.q.Topics {
		in := &c.q.Topics[i]
		t := wire.OffsetCommitResponseTopic{Topic: in.Topic, TopicID: in.TopicID}
		for _, p := range in.Partitions {
			answer := wire.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(code)}
			if refusal, bad := c.refused[i][p.Partition]; bad && code == kafka.ErrNone {
				answer.ErrorCode = int16(refusal)
			} else if from != nil {
				answer.ErrorCode = said[place{c.names[i], p.Partition}]
			}
			t.Partitions = append(t.Partitions, answer)
		}
		out.Topics = append(out.Topics, t)
	}
	return &out
}

// isReset reports whether a commit comes from a command or the console, from outside the group.
func isReset(r *Request, q *wire.OffsetCommitRequest) bool {
	software := r.Conn.Software.Load()
	return q.Generation < 0 && software != nil && software.Version == operation.AdminVersion
}

func (a *API) resetEvents(q *wire.OffsetCommitRequest, response *wire.OffsetCommitResponse) []audit.Change {
	return auditevents.ForReset(q, response, a.o.Quorum.Image())
}
