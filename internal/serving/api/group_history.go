package api

import (
	"encoding/json"
	"slices"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
)

// withHistory returns a group's description with its history in a tagged field. The history names only the topics
// whose committed offsets the client may fetch.
func (a *API) withHistory(c *Conn, d groupsvc.Described) wire.DescribeGroupsResponseGroup {
	for topic, partitions := range d.History.Progress {
		if a.sees(c, wire.KeyOffsetFetch, "Topics", topic) {
			a.addEarlierEnds(topic, partitions)
			continue
		}
		delete(d.History.Progress, topic)
		delete(d.History.UnchangedMs, topic)
	}
	d.History.Access = a.accessOf(c, d)
	d.History.DeletedTopics = a.deletedTopicsOf(c, d)
	if slices.ContainsFunc(d.Topology, func(topic string) bool { return !a.sees(c, wire.KeyOffsetFetch, "Topics", topic) }) {
		d.History.NotReady = ""
	}
	d.Group.History, _ = json.Marshal(d.History) // strings and finite numbers cannot fail
	return d.Group
}

func (a *API) addEarlierEnds(topic string, partitions map[int32]clienthistory.Progress) {
	t := a.o.Quorum.Image().Served().TopicByName(topic)
	if t == nil || a.o.Charts == nil {
		return
	}
	for index, p := range partitions {
		id := kafka.TopicIDPartition{TopicID: t.ID, Partition: kafka.PartitionIndex(index)}
		p.Ends = a.o.Charts.EarlierEnds(id, kafka.Offset(p.Offset))
		partitions[index] = p
	}
}

// noteRequest adds the result of a heartbeat or a commit to the group's history.
func (a *API) noteRequest(r *Request, kind clienthistory.RequestKind, group, member string, code kafka.ErrorCode) {
	from := memberCaller(r)
	a.o.Coord.NoteRequest(group, clienthistory.Request{Kind: kind, Member: member, Code: code,
		Sender: clienthistory.Sender{ClientID: from.ClientID, Host: from.Host, Principal: from.Principal,
			UserGroups: from.UserGroups},
		MayReadGroup: code == kafka.ErrNone || a.sees(r.Conn, wire.KeyHeartbeat, "Group", group)})
}

// noteCommit records the response to a commit, which it returns. One partition with a lasting error makes the commit
// count as refused.
func (a *API) noteCommit(r *Request, q *wire.OffsetCommitRequest, out *wire.OffsetCommitResponse) *wire.OffsetCommitResponse {
	result, partitions := kafka.ErrNone, 0
	for _, t := range out.Topics {
		partitions += len(t.Partitions)
		for _, p := range t.Partitions {
			if code := kafka.ErrorCode(p.ErrorCode); code != kafka.ErrNone && !clienthistory.IsLastingRefusal(result) {
				result = code
			}
		}
	}
	if result == kafka.ErrGroupAuthorizationFailed && q.MemberID == "" { // The consumer uses assign().
		a.noteDeniedGroup(r, access.Read, q.Group)
	}
	if partitions > 0 { // An empty commit gets no error, even from a client without access.
		a.noteRequest(r, clienthistory.Commit, q.Group, q.MemberID, result)
	}
	return out
}

// noteRefusedHeartbeat adds a request that checkedHeartbeat has refused to the group's history. A join gets there only if
// the client has access to the group. The error message is left out, because it may name a principal and a topic.
func (a *API) noteRefusedHeartbeat(r *Request, q *wire.ConsumerGroupHeartbeatRequest, code kafka.ErrorCode) {
	if q.MemberEpoch > 0 {
		a.noteRequest(r, clienthistory.Heartbeat, q.Group, q.MemberID, code)
	} else if q.MemberEpoch == 0 && code == kafka.ErrGroupAuthorizationFailed {
		a.noteDeniedJoin(r, q.Group)
	} else if q.MemberEpoch == 0 {
		from := caller(r)
		a.o.Coord.NoteRefusal(q.Group,
			clienthistory.Event{Code: code, Client: clienthistory.Client{Member: q.MemberID, ClientID: from.ClientID, Host: from.Host}})
	}
}
