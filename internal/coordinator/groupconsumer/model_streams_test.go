package groupconsumer

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/coordinator/groupassignor"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/sizetest"
)

// newStreamsWorld returns the model with the threads of a streams application as its clients.
func newStreamsWorld(seed uint64) *world {
	w := newWorld(seed, applyRecord)
	w.truth[changelog], w.streams.Standbys, w.streams.InitialDelay = w.truth["t-a"], 1, 100
	w.clients = []*client{{id: "a", process: "P"}, {id: "b", process: "P"}, {id: "c", process: "Q", instance: "c"}, {id: "d", process: "Q"}}
	for _, c := range w.clients {
		c.w, c.reads = w, map[partition]int{}
	}
	return w
}

func (w *world) isStreams() bool { return w.clients[0].process != "" }

// activeTasks returns the tasks that must run, which are none while a source topic is missing.
func (w *world) activeTasks() (list []partition) {
	for i, topic := range sources {
		if w.truth[topic] == 0 {
			return nil
		}
		for p := range int32(w.truth[topic]) {
			list = append(list, taskAs(groupassignor.Task{Subtopology: int32(i), Partition: p}, role{}))
		}
	}
	return list
}

func (c *client) running() []partition { return sorted(slices.Collect(maps.Keys(c.reads))) }

// streamsRequest reports only the assignment that the thread has finished applying, as Kafka Streams does.
func (c *client) streamsRequest() *wire.StreamsGroupHeartbeatRequest {
	q := streamsBeat(c.id, c.epoch)
	if c.epoch == 0 {
		q = streamsJoin(c.id, c.process)
	} else if c.repeat || !slices.Equal(c.reported, c.running()) {
		report(q, c.running())
	}
	q.InstanceID = nullable(c.instance)
	return q
}

// beatStreams sends a heartbeat. Before the response arrives, an idle thread begins to apply its latest assignment.
func (c *client) beatStreams(lost bool) error {
	var before []grant
	if m := c.w.g.members[c.id]; m != nil && c.epoch > 0 {
		before = m.assigned
	}
	reply, after, no := c.w.streamsHeartbeat(c.streamsRequest())
	if err := checkRoleChange(before, c.w.g.members[c.id]); err != nil {
		return err
	}
	c.reported, c.repeat = c.running(), lost || no != nil
	c.beginToApply()
	switch {
	case lost:
		return nil
	case no != nil:
		return c.refused(no.Code)
	}
	c.w.committed, c.epoch = max(c.w.committed, int(after)), reply.Response.MemberEpoch
	if reply.Response.ActiveTasks != nil {
		c.told = tasksIn(&reply.Response, c.process)
	}
	c.beginToApply()
	return nil
}

func (c *client) beginToApply() {
	if c.applying == nil && !slices.Equal(c.told, c.running()) {
		c.applying = new(c.told)
	}
}

func (c *client) processHasOtherRole(p partition) bool {
	other := (&member{profile: profile{process: c.process}}).otherRole(p)
	return slices.ContainsFunc(c.w.clients, func(thread *client) bool { return thread.process == c.process && thread.reads[other] != 0 })
}

// leaveStreams ends the membership. A static member returns with a new member id, and perhaps in another process.
func (c *client) leaveStreams() {
	q := streamsBeat(c.id, epochLeave)
	if c.instance != "" {
		q.MemberEpoch, q.InstanceID = epochStaticLeave, &c.instance
		c.id, c.process = c.id+"'", []string{"P", "Q", "Q", "R"}[c.w.random.IntN(4)]
	}
	if _, after, no := c.w.streamsHeartbeat(q); no == nil {
		c.w.committed = max(c.w.committed, int(after))
	}
}

func (w *world) checkTasksInTheEnd() error {
	var all []partition
	processes := map[string]bool{}
	for _, c := range w.clients {
		all, processes[c.process] = append(all, c.running()...), true
	}
	tasks, wanted, state := byRole(all), w.activeTasks(), Stable
	standbys := w.truth["t-a"] * min(w.streams.Standbys, len(processes)-1)
	if wanted == nil {
		state, standbys = NotReady, 0
	}
	if len(tasks.Active) != len(wanted) || len(tasks.Standby) != standbys || w.g.State() != state {
		return fmt.Errorf("%d of %d tasks and %d of %d standbys run in the end, and the group is %s", len(tasks.Active), len(wanted),
			len(tasks.Standby), standbys, w.g.State())
	}
	return nil
}

// checkRoleChange fails if a heartbeat has revoked a standby task without giving the member the active role that its target has.
func checkRoleChange(before []grant, m *member) error {
	for _, held := range before {
		_, isKept := find(m.assigned, held.partition)
		_, isChanged := find(m.assigned, m.otherRole(held.partition))
		if isStandby(held.partition) && has(m.target, m.otherRole(held.partition)) && !isKept && !isChanged {
			return errors.New("a standby is closed before it becomes active")
		}
	}
	return nil
}

func TestModel_KeepsTheInvariantsOfStreamsGroups(t *testing.T) {
	if err := exploreWorlds(0, sizetest.Pick[uint64](50, 3000), newStreamsWorld); err != nil {
		t.Fatal(err)
	}
}

func TestModel_RefutesMutantsOfStreamsGroups(t *testing.T) {
	sizetest.Slow(t)
	sizetest.SkipSweep(t)
	defer func() { planted = 0 }()
	for fault, shows := range map[fault]string{
		mutantGrantHeld:     "two holders",
		mutantTaskTwice:     "a process has a task twice",
		mutantClosesStandby: "a standby is closed",
		mutantNoLowerBound:  "an old commit takes the group back",
		mutantOldMetadata:   "is in no target",
	} {
		planted = fault
		if err := exploreWorlds(0, 2000, newStreamsWorld); err == nil || !strings.Contains(err.Error(), shows) {
			t.Errorf("mutant %d must show as %q: %v", fault, shows, err)
		}
	}
}
