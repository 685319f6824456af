package group_test

// A search of every short history of a streams group whose repartition topic is deleted. The real code is group.Machine,
// with package groupconsumer. The events are:
//
//	delete, undelete, recreate  of the topic
//	unhold                      the suspension of retention after an undelete ends
//	beat:M, leave:M             member M sends a heartbeat, which is a join if it has no epoch, or leaves
//	drop:M                      it gives up its tasks; until then a fenced member still commits, without an epoch
//	commit:M, txn:M             it commits its input, by itself or in a transaction
//	reset, remove               a tool commits, or deletes the group of a stopped application
//	tick, expire                a second passes, or a session timeout
//	full                        the log stops accepting records, or accepts them again
//	kill, load                  the coordinator dies, and another loads the committed records, with old metadata
//	catchup                     the new coordinator's metadata becomes current
//
// It checks that no member commits if the topic was missing at any time since it got its tasks, that the group does not replace
// a topic that was deleted under its members, and that the application runs again in the end.
//
// A commit may pass while the coordinator's metadata lacks the deletion, because output takes much longer to expire than metadata
// to arrive. The search leaves out a suspension that ends before any coordinator has seen the undelete.

import (
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/groupsearch"
	"holdfast/tests/harness/sizetest"
)

const (
	sourceTopic, repartitionTopic = "in", "app-repartition"
	streamsSession                = 45_000
)

var sourceID = kafka.TopicID{0xff}

// streamsTopics is metadata with the source topic, and perhaps the repartition topic. Each has two partitions.
type streamsTopics struct {
	id                     byte
	isDeleted, isUndeleted bool
	heldUntil              kafka.Timestamp
	deletions              int
}

func (t streamsTopics) Topic(name string) (kafka.TopicID, int) {
	switch {
	case name == sourceTopic:
		return sourceID, 2
	case t.isDeleted:
		return kafka.TopicID{}, 0
	}
	return kafka.TopicID{1, t.id}, 2
}

func (streamsTopics) Name(id kafka.TopicID) string {
	if id == sourceID {
		return sourceTopic
	}
	return repartitionTopic
}

func (t streamsTopics) Undeletion(string) (bool, kafka.Timestamp)   { return t.isUndeleted, t.heldUntil }
func (streamsTopics) Names() iter.Seq[string]                       { return slices.Values([]string{}) }
func (streamsTopics) Racks(string) [][]string                       { return nil }
func (streamsTopics) MayDescribe(groupconsumer.Caller, string) bool { return true }

type streamsThread struct {
	id     string
	epoch  int32 // 0 before a join, and -1 once it is fenced
	tasks  []wire.TaskIDs
	intact int // the number of deletions that had been undone when it got its tasks
	says   string
}

type streamsWorld struct {
	storesRun, hidesUndeletes, expectsWaitAfterLoad bool

	now             kafka.Timestamp
	truth, seen     streamsTopics
	m               *group.Machine // nil while there is no coordinator
	current, isFull bool
	isNotified      bool // the machine has been told of the last change of topics
	log             []group.Record
	committed       int
	ends            map[group.Seq]int // the length of the log after each batch of this coordinator
	threads         map[string]*streamsThread
	mustWait        bool // the topic was deleted under a member, and nothing has ended the wait
	isReset         bool // no member has joined since a reset or the group's deletion
	history         []string
}

func newStreamsWorld(storesRun bool) *streamsWorld {
	w := &streamsWorld{storesRun: storesRun, expectsWaitAfterLoad: storesRun, now: 1_000_000,
		threads: map[string]*streamsThread{"a": {id: "a"}, "b": {id: "b"}}}
	w.load()
	w.current = true
	return w
}

func (w *streamsWorld) Moment() effect.Moment {
	moment := effect.Moment{Current: w.current}
	if w.isFull {
		moment.Room = effect.NoRoom
	}
	return moment
}

func (w *streamsWorld) Metadata() groupconsumer.Metadata {
	seen := w.seen
	if w.hidesUndeletes {
		seen.isUndeleted, seen.heldUntil = false, 0
	}
	return seen
}

func (*streamsWorld) Timing(string) (session, interval time.Duration) {
	return time.Minute, time.Second
}

func (w *streamsWorld) Streams(string) groupconsumer.StreamsSettings {
	return groupconsumer.StreamsSettings{Session: streamsSession, Interval: 1000, StoresRun: w.storesRun}
}

func (w *streamsWorld) load() {
	w.m = group.New(group.Settings{OffsetRetention: 24 * time.Hour, RetentionCheck: time.Minute, MaxBatchBytes: 1 << 20, Surroundings: w,
		Consumer: groupconsumer.Settings{MaxSize: 10}})
	w.log, w.ends = w.log[:w.committed], map[group.Seq]int{}
	for _, r := range w.log {
		if err := w.m.Replay(r.Key, r.Value, w.now); err != nil {
			groupsearch.Failf("replay: %v", err)
		}
	}
	w.take(w.m.Loaded(w.now))
}

// take appends the records, commits only as many as the reply waits for, and returns the reply.
func (w *streamsWorld) take(e group.Effects) (response any) {
	if len(e.Records) > 0 && w.isFull {
		groupsearch.Failf("%d records are written to a full log", len(e.Records))
	}
	if e.Transaction == nil {
		w.log = append(w.log, e.Records...)
	}
	if e.Seq != 0 {
		w.ends[e.Seq] = len(w.log)
	}
	for _, r := range e.Replies {
		w.committed, response = max(w.committed, w.ends[r.After]), r.Response
	}
	return response
}

func (w *streamsWorld) pass(ms kafka.Timestamp) {
	if w.current && !w.isNotified {
		w.isNotified = true
		w.take(w.m.Consumers().MetadataChanged(w.now, []string{repartitionTopic}))
	}
	w.now += ms
	w.take(w.m.Tick(w.now))
	for _, job := range w.m.Consumers().TakeJobs() {
		w.take(w.m.Consumers().Adopt(w.now, job.Run(w.Metadata())))
	}
}

func (w *streamsWorld) Do(event string) bool {
	what, id, _ := strings.Cut(event, ":")
	var isPossible bool
	if x := w.threads[id]; x != nil {
		isPossible = w.memberDoes(what, x)
	} else {
		isPossible = w.changeTopic(what) || w.coordinatorDoes(what)
	}
	if isPossible {
		w.history = append(w.history, event)
	}
	return isPossible
}

func (w *streamsWorld) changeTopic(what string) bool {
	t := &w.truth
	switch {
	case what == "delete" && !t.isDeleted:
		t.isDeleted, w.mustWait = true, w.hasRunningMember()
		t.deletions++
	case what == "undelete" && t.isDeleted:
		t.isDeleted, t.isUndeleted, w.mustWait = false, true, false
		t.heldUntil = w.now + kafka.Timestamp(t.deletions)
	case what == "recreate" && t.isDeleted:
		*t, w.mustWait = streamsTopics{id: t.id + 1, deletions: t.deletions}, false
	case what == "unhold" && t.heldUntil != 0 && !t.isDeleted && w.current && w.isNotified && w.committed == len(w.log) && !w.isFull:
		t.heldUntil = 0
	default:
		return false
	}
	if w.isNotified = what == "unhold"; w.current {
		w.seen = w.truth
	}
	return true
}

// hasRunningMember reports whether a member has tasks that the group has no reason to take away.
func (w *streamsWorld) hasRunningMember() bool {
	for _, x := range w.threads {
		if x.epoch > 0 && len(x.tasks) > 0 && x.intact == w.truth.deletions && x.says != "expired" {
			return true
		}
	}
	return false
}

func (w *streamsWorld) coordinatorDoes(what string) bool {
	switch {
	case what == "load" && w.m == nil:
		w.load()
	case w.m == nil:
		return false
	case what == "kill":
		w.m, w.current, w.isFull = nil, false, false
	case what == "catchup" && !w.current:
		w.current, w.seen = true, w.truth
	case what == "full":
		w.isFull = !w.isFull
	case what == "tick":
		w.pass(1000)
	case what == "expire":
		w.pass(streamsSession + 1000)
		w.threads["a"].says, w.threads["b"].says = "expired", "expired"
	case what == "reset" && !w.isFull:
		w.noteReset(w.commit("", -1, 0, false))
	case what == "remove" && !w.isFull && len(w.threads["a"].tasks)+len(w.threads["b"].tasks) == 0:
		w.noteReset(kafka.ErrorCode(w.take(w.m.DeleteGroup(w.now, 1, "app")).(*wire.DeleteGroupsResponse).Groups[0].ErrorCode))
	default:
		return false
	}
	return true
}

func (w *streamsWorld) noteReset(code kafka.ErrorCode) {
	if code == kafka.ErrNone {
		w.mustWait, w.isReset = false, true
	}
}

func (w *streamsWorld) memberDoes(what string, x *streamsThread) bool {
	switch {
	case what == "drop" && x.epoch != 0:
		*x = streamsThread{id: x.id}
	case w.m == nil:
		return false
	case what == "beat" && x.epoch >= 0:
		w.beat(x)
	case what == "leave" && x.epoch > 0:
		*x = streamsThread{id: x.id, epoch: -1}
		w.beat(x)
		x.epoch = 0
	case (what == "commit" || what == "txn") && len(x.tasks) > 0 && !w.isFull:
		if w.commitInput(x, what == "txn") == kafka.ErrNone && w.seen.deletions > x.intact {
			groupsearch.Failf("%s commits with the epoch %d, although the topic was deleted under its tasks", x.id, x.epoch)
		}
	default:
		return false
	}
	return true
}

func (w *streamsWorld) commitInput(x *streamsThread, inTransaction bool) kafka.ErrorCode {
	return w.commit(x.id, x.epoch, x.tasks[0].Partitions[0], inTransaction)
}

func (w *streamsWorld) commit(id string, epoch, partition int32, inTransaction bool) kafka.ErrorCode {
	q := wire.NewOffsetCommitRequest()
	q.Group, q.MemberID, q.Generation = "app", id, epoch
	q.Topics = []wire.OffsetCommitRequestTopic{{Topic: sourceTopic, TopicID: sourceID,
		Partitions: []wire.OffsetCommitRequestTopicPartition{{Partition: partition, Offset: 7}}}}
	r := group.CommitRequest{OffsetCommitRequest: &q, Version: 9}
	var e group.Effects
	if inTransaction {
		e = w.m.CommitInTransaction(w.now, 1, group.TxnCommitRequest{CommitRequest: r, Producer: effect.Producer{ID: 1}})
	} else {
		e = w.m.Commit(w.now, 1, r)
	}
	return kafka.ErrorCode(w.take(e).(*wire.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
}

func (w *streamsWorld) request(x *streamsThread, internalTopic string) *groupconsumer.Request {
	none := []wire.TaskIDs{}
	q := &wire.StreamsGroupHeartbeatRequest{Group: "app", MemberID: x.id, MemberEpoch: x.epoch, RebalanceTimeoutMillis: 300_000,
		ActiveTasks: append(none, x.tasks...), StandbyTasks: none, WarmupTasks: none}
	if x.epoch == 0 {
		q.Topology = &wire.StreamsGroupHeartbeatRequestTopology{Subtopologies: []wire.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{sourceTopic}, RepartitionSinkTopics: []string{repartitionTopic}},
			{SubtopologyID: "1", RepartitionSourceTopics: []wire.TopicInfo{{Topic: repartitionTopic}}}}}
		if internalTopic != "" {
			q.Topology.Subtopologies[1].StateChangelogTopics = []wire.TopicInfo{{Topic: internalTopic}}
		}
	}
	r, no := groupconsumer.NewStreamsRequest(q, groupconsumer.Caller{})
	if no != nil {
		groupsearch.Failf("a malformed heartbeat: %v", no)
	}
	return r
}

func (w *streamsWorld) beat(x *streamsThread) {
	switch reply := w.take(w.m.Consumers().Heartbeat(w.now, 1, w.request(x, ""))).(type) {
	case *groupconsumer.Refusal:
		if reply.Code == kafka.ErrUnknownMemberID || reply.Code == kafka.ErrFencedMemberEpoch {
			x.epoch = -1
		}
	case *groupconsumer.StreamsReply:
		w.isReset = false
		x.epoch, x.says = reply.Response.MemberEpoch, fmt.Sprint(reply.Response.Status)
		if len(x.tasks) == 0 {
			x.intact = w.truth.deletions
		}
		if len(x.tasks) == 0 && w.truth.isDeleted {
			x.intact--
		}
		if reply.Response.ActiveTasks != nil {
			x.tasks = reply.Response.ActiveTasks
		}
		if len(reply.Create) > 0 {
			w.create()
		}
	}
}

func (w *streamsWorld) create() {
	if w.mustWait && (w.expectsWaitAfterLoad || !slices.Contains(w.history, "kill")) {
		groupsearch.Failf("the group replaces the topic that was deleted under its members")
	}
	w.changeTopic("recreate")
}

func (*streamsWorld) Check() {}

func (w *streamsWorld) Heal() {
	w.Do("load")
	w.Do("catchup")
	w.isFull = false
	if !w.isReset {
		w.run()
		w.Do("undelete")
	}
	w.run()
	// After a repeated join, a task moves to another member only when a session timeout has passed.
	for end := w.now + 2*streamsSession; w.now < end && (len(w.threads["a"].tasks) == 0 || len(w.threads["b"].tasks) == 0); {
		w.run()
	}
	for _, x := range w.threads {
		if len(x.tasks) == 0 || x.says != "[]" || w.commitInput(x, false) != kafka.ErrNone {
			groupsearch.Failf("in the end %s cannot commit: it has the tasks %v, and is told %s", x.id, x.tasks, x.says)
		}
	}
}

// run lets both members work for some time. They try to commit at every step.
func (w *streamsWorld) run() {
	for range 7 {
		w.Do("tick")
		for _, id := range []string{"a", "b"} {
			w.Do("beat:" + id)
			if w.threads[id].epoch < 0 {
				w.Do("commit:" + id)
				w.Do("drop:" + id)
			}
		}
	}
}

// Describe writes the history, because a Machine cannot describe what it has only in memory.
func (w *streamsWorld) Describe(to io.Writer) {
	_, _ = fmt.Fprint(to, w.history) // writing to a hash never fails
}

const (
	streamsEvents = "delete undelete beat:a beat:b leave:a drop:a commit:a txn:a commit:b reset remove tick expire full kill load catchup"
	streamsStart  = "beat:a tick beat:a beat:a "
	streamsAgain  = "delete undelete tick drop:a " + streamsStart
)

func streamsSearch(opening, events string, world func() *streamsWorld) *groupsearch.Search {
	return &groupsearch.Search{Opening: strings.Fields(opening), Events: strings.Fields(events),
		New: func() groupsearch.World { return world() }}
}

func TestSearch_StreamsCommitNothingAfterADeletion(t *testing.T) {
	sizetest.SkipSweep(t)
	for storesRun, events := range map[bool]string{true: streamsEvents + " recreate unhold", false: streamsEvents} {
		for _, opening := range []string{"", "delete", "kill delete undelete", "delete tick beat:a", streamsAgain} {
			s := streamsSearch(streamsStart+opening, events, func() *streamsWorld { return newStreamsWorld(storesRun) })
			histories, err := s.Exhaust(sizetest.Pick(3, 4))
			if err == nil {
				err = s.Walk(sizetest.Pick(150, 10_000), walkLength)
			}
			if err != nil {
				t.Errorf("with StoresRun=%t: %v", storesRun, err)
			}
			t.Logf("%d histories after %q", histories, opening)
		}
	}
}

func TestSearch_RefutesStreamsMutants(t *testing.T) {
	for broken, change := range map[string]func(w *streamsWorld){
		"the metadata hides an undelete": func(w *streamsWorld) { w.hidesUndeletes = true },
		"the wait is not stored":         func(w *streamsWorld) { w.storesRun = false },
	} {
		err := streamsSearch(streamsStart+"delete", streamsEvents, func() *streamsWorld {
			w := newStreamsWorld(true)
			change(w)
			return w
		}).Walk(2000, walkLength)
		if err == nil {
			t.Errorf("no finding if %s, want one", broken)
		}
		t.Logf("%s: %v", broken, err)
	}
}

func streamsAfter(t *testing.T, events string) *streamsWorld {
	t.Helper()
	w := newStreamsWorld(true)
	for event := range strings.FieldsSeq(streamsStart + events) {
		if !w.Do(event) {
			t.Fatalf("%s is impossible after %q", event, w.history)
		}
	}
	return w
}

func TestStreams_WhatEndsTheWaitForADeletedTopic(t *testing.T) {
	for events, wantsNewTopic := range map[string]bool{
		"delete tick drop:a":                                false,
		"delete leave:a expire expire kill load catchup":    false,
		"delete tick drop:a reset":                          true,
		"delete tick drop:a reset kill load catchup":        true,
		"delete tick drop:a remove":                         true,
		"delete tick drop:a undelete tick delete":           true,
		"delete tick drop:a recreate tick delete":           true,
		"leave:a delete":                                    true,
		"leave:a kill delete load catchup":                  true,
		"delete tick drop:a beat:a reset":                   false,
		"delete tick drop:a beat:a undelete beat:a delete":  false,
		"delete tick drop:a beat:a tick leave:a reset tick": true,
	} {
		w := streamsAfter(t, events)
		w.run()
		a := w.threads["a"]
		waits := len(a.tasks) == 0 && strings.Contains(a.says, "topic undelete") && strings.Contains(a.says, "application-reset")
		if w.truth.isDeleted == wantsNewTopic || waits == wantsNewTopic {
			t.Errorf("after %q the member has the tasks %v and is told %s, want a new topic: %t", events, a.tasks, a.says, wantsNewTopic)
		}
	}
}

func TestStreams_AnEarlierUndeleteFencesNobody(t *testing.T) {
	for _, events := range []string{"kill load tick catchup", "unhold", "unhold kill load catchup"} {
		w := streamsAfter(t, streamsAgain+events+" tick beat:a")
		if code := w.commitInput(w.threads["a"], false); code != kafka.ErrNone {
			t.Errorf("after %q a commit gets %v, want none", events, code)
		}
	}
}

func TestStreams_AWaitingGroupRefusesAnotherTopology(t *testing.T) {
	w := streamsAfter(t, "delete tick drop:a")
	join := func() any {
		return w.take(w.m.Consumers().Heartbeat(w.now, 1, w.request(w.threads["a"], "app-changelog")))
	}
	if no, isRefused := join().(*groupconsumer.Refusal); !isRefused || !strings.Contains(no.Why, repartitionTopic) {
		t.Errorf("the join gets %v, want a refusal that names the deleted topic", no)
	}
	w.Do("undelete")
	if no, isRefused := join().(*groupconsumer.Refusal); isRefused {
		t.Errorf("after the undelete the join gets %v, want no refusal", no)
	}
}
