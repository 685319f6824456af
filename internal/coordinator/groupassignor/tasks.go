package groupassignor

import (
	"cmp"
	"slices"
)

// Task identifies a task by its subtopology's index in TaskGroup.Subtopologies and by its partition number.
type Task struct {
	Subtopology, Partition int32
}

// Subtopology describes the tasks of one subtopology. Only stateful tasks have standbys.
type Subtopology struct {
	Tasks    int
	Stateful bool
}

// Tasks lists a member's tasks by role.
type Tasks struct {
	Active, Standby []Task
}

// TaskMember is one thread of a Kafka Streams process.
type TaskMember struct {
	ID, Process string
	// Previous is the member's previous target assignment. Tasks that do not exist are ignored.
	Previous Tasks
}

// TaskOffset says how much of a task's state a process has on its disk.
type TaskOffset struct {
	Task   Task
	Offset int64
}

// TaskGroup is the input of AssignTasks. The order of Members does not affect the assignment.
type TaskGroup struct {
	Subtopologies []Subtopology
	Standbys      int // the standby replicas that each stateful task should have
	Members       []TaskMember
	Offsets       map[string][]TaskOffset // by process; may be nil
}

// AssignTasks returns each member's tasks in ascending order, in the order of g.Members.
func AssignTasks(g TaskGroup) []Tasks {
	result := make([]Tasks, len(g.Members))
	if len(g.Members) == 0 {
		return result
	}
	p := newTaskPlan(g)
	p.assignActive()
	p.assignStandbys()
	for _, t := range p.tasks {
		active := &result[p.threads[t.active].member].Active
		*active = append(*active, t.Task)
		for _, m := range t.standbys {
			standby := &result[p.threads[m].member].Standby
			*standby = append(*standby, t.Task)
		}
	}
	return result
}

// span is a range of indexes into taskPlan.threads, without its end.
type span struct{ start, end int }

type thread struct {
	member   int  // index into TaskGroup.Members
	process  span // all threads of the member's process
	load     int  // tasks in any role
	limit    int  // the active tasks that the thread may keep
	same     int  // active tasks of the subtopology that is being placed
	standbys []*plannedTask
}

type plannedTask struct {
	Task
	active   int // index into taskPlan.threads, or -1
	standbys []int
}

// candidate proposes a task for one thread of a span.
type candidate struct {
	task   int // index into taskPlan.tasks
	to     span
	offset int64
}

// taskPlan holds the state of one call of AssignTasks.
type taskPlan struct {
	TaskGroup
	threads   []thread // sorted by process
	processes map[string]span
	tasks     []plannedTask // in ascending order
	first     []int         // the index of each subtopology's first task
	idlest    minTree       // finds the thread that should get a task
	share     int           // the tasks divided by the threads, rounded down
	extra     int           // how many more threads may get share+1 active tasks

	// These lists say where the state of the tasks is. Each is sorted by task.
	lastActive, lastStandby, reported []candidate
}

func newTaskPlan(g TaskGroup) *taskPlan {
	p := &taskPlan{TaskGroup: g, threads: make([]thread, len(g.Members)), processes: map[string]span{}, idlest: newMinTree(len(g.Members))}
	for i, s := range g.Subtopologies {
		p.first = append(p.first, len(p.tasks))
		for n := range s.Tasks {
			p.tasks = append(p.tasks, plannedTask{Task: Task{int32(i), int32(n)}, active: -1})
		}
	}
	for m := range p.threads {
		p.threads[m].member = m
	}
	slices.SortStableFunc(p.threads, func(a, b thread) int {
		x, y := &g.Members[a.member], &g.Members[b.member]
		return cmp.Or(cmp.Compare(x.Process, y.Process), cmp.Compare(x.ID, y.ID))
	})
	for m, t := range p.threads {
		process := p.processes[g.Members[t.member].Process]
		p.processes[g.Members[t.member].Process] = span{m - (process.end - process.start), m + 1}
	}
	for m, t := range p.threads {
		member := g.Members[t.member]
		p.threads[m].process = p.processes[member.Process]
		for _, task := range member.Previous.Active {
			p.propose(&p.lastActive, task, span{m, m + 1}, 0)
		}
		for _, task := range member.Previous.Standby {
			p.propose(&p.lastStandby, task, span{m, m + 1}, 0)
		}
	}
	for process, offsets := range g.Offsets {
		for _, o := range offsets {
			p.propose(&p.reported, o.Task, p.processes[process], o.Offset)
		}
	}
	for _, list := range [][]candidate{p.lastActive, p.lastStandby, p.reported} {
		slices.SortFunc(list, func(a, b candidate) int {
			return cmp.Or(a.task-b.task, cmp.Compare(b.offset, a.offset), a.to.start-b.to.start)
		})
	}
	return p
}

// propose adds a candidate to `list`, unless the task or the process does not exist, or the offset is unknown.
func (p *taskPlan) propose(list *[]candidate, t Task, to span, offset int64) {
	s, n := int(t.Subtopology), int(t.Partition)
	if s >= 0 && s < len(p.first) && n >= 0 && n < p.Subtopologies[s].Tasks && to.end > 0 && offset >= 0 {
		*list = append(*list, candidate{p.first[s] + n, to, offset})
	}
}

// widen returns the candidates with their whole processes in place of single threads.
func (p *taskPlan) widen(list []candidate) []candidate {
	list = slices.Clone(list)
	for i := range list {
		list[i].to = p.threads[list[i].to.start].process
	}
	return list
}

// update ranks thread m in p.idlest: by its tasks of the subtopology that is being placed, then by all its tasks, and
// then by its position in its process, so that the processes take turns. Each number must be below 2^21.
func (p *taskPlan) update(m int) {
	t := &p.threads[m]
	p.idlest.set(m, int64(t.same)<<42|int64(t.load)<<21|int64(m-t.process.start))
}

// assignActive leaves each task with its last member, and then moves only the tasks that have no member or exceed
// their member's limit. Tasks without a member choose first, because they cannot stay where their state is.
func (p *taskPlan) assignActive() {
	for _, c := range p.lastActive {
		if t := &p.tasks[c.task]; t.active < 0 {
			t.active = c.to.start
			p.threads[c.to.start].load++
		}
	}
	p.share, p.extra = len(p.tasks)/len(p.threads), len(p.tasks)%len(p.threads)
	for m := range p.threads {
		p.threads[m].limit = p.share
		p.takeExtra(m)
		p.update(m)
	}
	anywhere := make([]candidate, len(p.tasks))
	for i := range anywhere {
		anywhere[i] = candidate{task: i, to: span{0, len(p.threads)}}
	}
	standbyProcess := p.widen(p.lastStandby)
	for _, list := range [][]candidate{p.lastStandby, standbyProcess, p.reported} {
		p.place(slices.DeleteFunc(slices.Clone(list), func(c candidate) bool { return p.tasks[c.task].active >= 0 }))
	}
	// Stateless tasks move for free. Without their share, a process that has all state would get only stateful tasks.
	isStateful := func(c candidate) bool { return p.Subtopologies[p.tasks[c.task].Subtopology].Stateful }
	p.placeRound(slices.DeleteFunc(slices.Clone(anywhere), isStateful), 0)
	for _, list := range [][]candidate{p.widen(p.lastActive), p.lastStandby, standbyProcess, p.reported, anywhere} {
		p.place(slices.Clone(list))
	}
}

// takeExtra raises the limit of thread m if the thread needs it, and an extra task is left.
func (p *taskPlan) takeExtra(m int) {
	if t := &p.threads[m]; t.load > t.limit && p.extra > 0 {
		t.limit++
		p.extra--
	}
}

func (p *taskPlan) hasRoom(m int) bool { return p.threads[m].load < p.share+min(p.extra, 1) }

// isSettled reports whether the candidate's task stays with its active thread.
func (p *taskPlan) isSettled(c candidate) bool {
	m := p.tasks[c.task].active
	return m >= 0 && p.threads[m].load <= p.threads[m].limit
}

// place moves unsettled tasks to candidates that have room, and overwrites `list`. To spread each subtopology, the
// first round fills a thread up to its share of the subtopology, the second to one more, and the third without bound.
func (p *taskPlan) place(list []candidate) {
	for round := range 3 {
		list = slices.DeleteFunc(list, p.isSettled)
		p.placeRound(list, round)
	}
}

func (p *taskPlan) placeRound(list []candidate, round int) {
	for len(list) > 0 {
		s := p.tasks[list[0].task].Subtopology
		tasks := p.tasks[p.first[s]:][:p.Subtopologies[s].Tasks]
		p.countSame(tasks, 1)
		for ; len(list) > 0 && list[0].task < p.first[s]+len(tasks); list = list[1:] {
			p.move(list[0], round, len(tasks)/len(p.threads))
		}
		p.countSame(tasks, -1)
	}
}

func (p *taskPlan) countSame(tasks []plannedTask, delta int) {
	for _, t := range tasks {
		if t.active >= 0 {
			p.threads[t.active].same += delta
			if p.hasRoom(t.active) {
				p.update(t.active)
			}
		}
	}
}

// move gives an unsettled task to the idlest thread of the candidate, if the round allows it. `share` is a thread's
// share of the task's subtopology.
func (p *taskPlan) move(c candidate, round, share int) {
	from := p.tasks[c.task].active
	if p.isSettled(c) || round < 2 && from >= 0 && p.threads[from].same <= share {
		return
	}
	to := p.idlest.min(c.to).index
	for ; to >= 0 && !p.hasRoom(to); to = p.idlest.min(c.to).index {
		p.idlest.remove(to)
	}
	if to < 0 || round < 2 && p.threads[to].same >= share+round {
		return
	}
	if from >= 0 {
		p.threads[from].load--
		p.threads[from].same--
	}
	p.tasks[c.task].active = to
	p.threads[to].load++
	p.threads[to].same++
	p.takeExtra(to)
	p.update(to)
}
