package sharepartition_test

// How the coordinators of the search in search_test.go serve requests. The steps are those of package groupsvc.

import (
	"iter"
	"slices"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/coordinator/sharegroup"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/groupsearch"
)

var topicID = kafka.TopicID{1}

// oneTopic is a cluster with one topic of one partition. It implements group.Surroundings and groupconsumer.Metadata.
type oneTopic struct{}

func (oneTopic) Topic(string) (kafka.TopicID, int)               { return topicID, 1 }
func (oneTopic) Name(kafka.TopicID) string                       { return "jobs" }
func (oneTopic) Names() iter.Seq[string]                         { return nil }
func (oneTopic) Undeletion(string) (bool, kafka.Timestamp)       { return false, 0 }
func (oneTopic) Racks(string) [][]string                         { return nil }
func (oneTopic) MayDescribe(groupconsumer.Caller, string) bool   { return true }
func (oneTopic) Moment() effect.Moment                           { return effect.Moment{Current: true} }
func (oneTopic) Metadata() groupconsumer.Metadata                { return oneTopic{} }
func (oneTopic) Timing(string) (session, interval time.Duration) { return time.Hour, time.Second }
func (oneTopic) Streams(string) groupconsumer.StreamsSettings    { return groupconsumer.StreamsSettings{} }

func coordinatorSettings() group.Settings {
	return group.Settings{OffsetRetention: time.Hour, RetentionCheck: time.Hour, Surroundings: oneTopic{},
		Share: func(string) group.ShareSettings { return group.ShareSettings{Session: 1000, Interval: 100, MaxSize: 1} }}
}

// request is a request to the coordinator. The other fields are set if its kind is "store".
type request struct {
	kind  string
	epoch kafka.LeaderEpoch
	call  sharepartition.StoreCall
}

// send lets a request have the given outcome. `respond` gets the response to a load or write, and is nil if nobody waits.
func (w *world) send(r request, outcome string, respond func(wire.StoreQueuesResponseQueue)) {
	at := w.Current
	if outcome == "deposed" {
		at = w.Deposed
	}
	switch {
	case outcome == "held":
		w.delayed = &r
	case r.kind == "store":
		w.serveStore(at, r, respond)
	default:
		w.serveAdmin(at, r.kind)
	}
	if outcome == "done" || outcome == "committed" {
		w.replicate()
	}
}

func (w *world) serveStore(at *groupsearch.Coordinator, r request, respond func(wire.StoreQueuesResponseQueue)) {
	q := &wire.StoreQueuesRequestQueue{Group: "g", TopicID: topicID, LeaderEpoch: int32(r.epoch), Token: r.call.Token,
		Number: r.call.Number, State: r.call.State}
	w.lastNumber++
	var token int64
	switch {
	case q.Number == 0:
		token = w.newID()
	case w.mutant == anyToken:
		q.Token = w.lastToken
	case w.mutant == anyNumber:
		q.Number = w.lastNumber
	}
	if w.mutant == anyEpoch {
		q.LeaderEpoch = 1000
	}
	response, whenSent := w.Call(at, at.Shares().Store(groupsearch.Now, 1, q, token))
	answer := response.(wire.StoreQueuesResponseQueue)
	if answer.Token != 0 {
		w.lastToken = answer.Token
	}
	if respond != nil {
		whenSent(func() { respond(answer) })
	}
}

func (w *world) serveAdmin(at *groupsearch.Coordinator, kind string) {
	change := adminChange{kind: kind}
	if kind != "rewind" {
		change.passed = slices.Clone(w.now.log)
	}
	var e group.Effects
	if kind == "delete" {
		e = at.Shares().DeleteStates(groupsearch.Now, 1, "g", map[kafka.TopicID]string{topicID: "jobs"})
	} else {
		to := sharegroup.StartOffset{TopicIDPartition: kafka.TopicIDPartition{TopicID: topicID}, Start: kafka.Offset(len(change.passed)),
			Epoch: w.now.epoch}
		e = at.Shares().Reset(groupsearch.Now, 1, "g", []sharegroup.ResetTarget{{StartOffset: to}})
	}
	response, whenSent := w.Call(at, e)
	if response != any(kafka.ErrNone) && response != any(kafka.ErrGroupIDNotFound) {
		return
	}
	if at != w.Current {
		whenSent(func() { w.apply(change) })
		return
	}
	change.end = len(at.Log)
	w.uncommitted = append(w.uncommitted, change)
	whenSent(func() { w.applyUpTo(change.end) })
}

// heartbeat sends a heartbeat with a member epoch that joins or leaves the group, and commits it.
func (w *world) heartbeat(epoch int32) {
	q := &wire.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: "m", MemberEpoch: epoch, SubscribedTopicNames: []string{"jobs"}}
	response, _ := w.Call(w.Current, w.Current.Shares().Heartbeat(groupsearch.Now, 1, groupconsumer.Caller{}, q))
	if code := kafka.ErrorCode(response.(*wire.ShareGroupHeartbeatResponse).ErrorCode); code != kafka.ErrNone {
		groupsearch.Failf("a heartbeat with epoch %d gets %v, want success", epoch, code)
	}
	w.replicate()
}
