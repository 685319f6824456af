package groupassignor

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

// threadsOf returns the members of processes "p0", "p1" and so on, with the given numbers of threads.
func threadsOf(threads ...int) (members []TaskMember) {
	for p, n := range threads {
		members = append(members, processOf(fmt.Sprint("p", p), n)...)
	}
	return members
}

func processOf(name string, threads int) (members []TaskMember) {
	for i := range threads {
		members = append(members, TaskMember{ID: fmt.Sprint(name, "-", i), Process: name})
	}
	return members
}

// adopt returns the group whose previous target is `result`.
func adopt(g TaskGroup, result []Tasks) TaskGroup {
	g.Members = slices.Clone(g.Members)
	for i := range g.Members {
		g.Members[i].Previous = result[i]
	}
	return g
}

func without(g TaskGroup, process string) TaskGroup {
	g.Members = slices.DeleteFunc(slices.Clone(g.Members), func(m TaskMember) bool { return m.Process == process })
	return g
}

func with(g TaskGroup, members []TaskMember) TaskGroup {
	g.Members = slices.Concat(g.Members, members)
	return g
}

// assignChecked runs the assignor, and checks every invariant that holds for any input.
func assignChecked(t *testing.T, g TaskGroup) []Tasks {
	t.Helper()
	result := AssignTasks(g)
	err := cmp.Or(checkRoles(g, result), checkTaskBalance(g, result), checkActiveMoves(g, result))
	if again := AssignTasks(adopt(g, result)); err == nil && !reflect.DeepEqual(again, result) {
		err = fmt.Errorf("the next run gives %v", again)
	}
	if err != nil {
		t.Fatalf("%v\ngroup  %+v\nresult %v", err, g, result)
	}
	return result
}

type processTask struct {
	process string
	task    Task
}

func checkRoles(g TaskGroup, result []Tasks) error {
	active, standbys, held, processes := map[Task]int{}, map[Task]int{}, map[processTask]bool{}, map[string]bool{}
	for i, m := range g.Members {
		processes[m.Process] = true
		for n, task := range slices.Concat(result[i].Active, result[i].Standby) {
			if held[processTask{m.Process, task}] || int(task.Partition) >= g.Subtopologies[task.Subtopology].Tasks {
				return fmt.Errorf("%s holds %v twice, or the task does not exist", m.Process, task)
			}
			held[processTask{m.Process, task}] = true
			if n < len(result[i].Active) {
				active[task]++
			} else {
				standbys[task]++
			}
		}
	}
	for _, task := range allTasks(g) {
		want := 0
		if g.Subtopologies[task.Subtopology].Stateful {
			want = min(g.Standbys, len(processes)-1)
		}
		if active[task] != 1 || standbys[task] != want {
			return fmt.Errorf("%v has %d active members and %d standbys, want 1 and %d", task, active[task], standbys[task], want)
		}
	}
	return nil
}

func allTasks(g TaskGroup) (tasks []Task) {
	for i, s := range g.Subtopologies {
		for n := range s.Tasks {
			tasks = append(tasks, Task{int32(i), int32(n)})
		}
	}
	return tasks
}

func checkTaskBalance(g TaskGroup, result []Tasks) error {
	held := map[processTask]bool{}
	for i, m := range g.Members {
		for _, task := range slices.Concat(result[i].Active, result[i].Standby) {
			held[processTask{m.Process, task}] = true
		}
	}
	for i, a := range result {
		for j, b := range result {
			from, to := g.Members[i], g.Members[j]
			if len(a.Active) > len(b.Active)+1 {
				return fmt.Errorf("%s has %d active tasks, and %s has %d", from.ID, len(a.Active), to.ID, len(b.Active))
			}
			canMove := func(task Task) bool { return from.Process == to.Process || !held[processTask{to.Process, task}] }
			if len(a.Active)+len(a.Standby) > len(b.Active)+len(b.Standby)+1 && slices.ContainsFunc(a.Standby, canMove) {
				return fmt.Errorf("%s could take a standby from %s", to.ID, from.ID)
			}
		}
	}
	return nil
}

// checkActiveMoves demands that as many active tasks stay as in the best balanced result.
func checkActiveMoves(g TaskGroup, result []Tasks) error {
	tasks, seen := allTasks(g), map[Task]bool{}
	share, extra := len(tasks)/len(g.Members), len(tasks)%len(g.Members)
	kept, want, above := 0, 0, 0
	for i, m := range g.Members {
		owned := 0
		for _, task := range m.Previous.Active {
			if seen[task] {
				return nil // the bound holds only if no task had two members
			}
			seen[task] = true
			if slices.Contains(tasks, task) {
				owned++
			}
		}
		kept += common(m.Previous.Active, result[i].Active)
		want += min(owned, share)
		if owned > share {
			above++
		}
	}
	if want += min(above, extra); kept != want {
		return fmt.Errorf("%d active tasks stay, want %d", kept, want)
	}
	return nil
}

func common(a, b []Task) (n int) {
	for _, task := range a {
		if slices.Contains(b, task) {
			n++
		}
	}
	return n
}

// spread returns the largest difference between two members' numbers of active tasks of one subtopology.
func spread(g TaskGroup, result []Tasks) (worst int) {
	for s := range g.Subtopologies {
		counts := make([]int, len(result))
		for i, tasks := range result {
			for _, task := range tasks.Active {
				if int(task.Subtopology) == s {
					counts[i]++
				}
			}
		}
		worst = max(worst, slices.Max(counts)-slices.Min(counts))
	}
	return worst
}

// Three tasks, each with every previous active member or none, and every set of previous standbys, also invalid ones.
func TestTasks_EverySmallCase(t *testing.T) {
	for _, threads := range [][]int{{1}, {2}, {1, 1}, {3}, {2, 1}, {1, 2}, {1, 1, 1}} {
		n := len(threadsOf(threads...))
		perTask := (n + 1) << n
		for code := range perTask * perTask * (n + 1) * 3 {
			g := TaskGroup{Subtopologies: []Subtopology{{2, true}, {1, false}}, Members: threadsOf(threads...), Standbys: code % 3}
			code /= 3
			for _, task := range allTasks(g) {
				active, standbys := code%perTask%(n+1), code%perTask/(n+1)
				code /= perTask
				for i := range g.Members {
					previous := &g.Members[i].Previous
					if active == i {
						previous.Active = append(previous.Active, task)
					}
					if standbys>>i&1 == 1 {
						previous.Standby = append(previous.Standby, task)
					}
				}
			}
			assignChecked(t, g)
		}
	}
}

func randomTaskGroup(r *rand.Rand) TaskGroup {
	g := TaskGroup{Standbys: r.IntN(4)}
	for range 1 + r.IntN(5) {
		g.Subtopologies = append(g.Subtopologies, Subtopology{r.IntN(25), r.IntN(3) > 0})
	}
	for p := range 1 + r.IntN(6) {
		g = with(g, processOf(fmt.Sprint("p", p), 1+r.IntN(4)))
	}
	return g
}

func TestTasks_RandomHistories(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 1))
		g := randomTaskGroup(r)
		result := assignChecked(t, g)
		if got := spread(g, result); got > 1 {
			t.Fatalf("seed %d: in a new group, the counts of a subtopology differ by %d: %v", seed, got, result)
		}
		for step := range 10 {
			g = changeRandomly(r, adopt(g, result), fmt.Sprint("n", step))
			result = assignChecked(t, g)
			reversed := with(g, nil)
			slices.Reverse(reversed.Members)
			other := AssignTasks(reversed)
			slices.Reverse(other)
			if !reflect.DeepEqual(other, result) {
				t.Fatalf("seed %d: with the members reversed the result is %v, want %v", seed, other, result)
			}
		}
	}
}

func changeRandomly(r *rand.Rand, g TaskGroup, name string) TaskGroup {
	anyTask := func() Task { return Task{int32(r.IntN(7) - 1), int32(r.IntN(27) - 1)} }
	i := r.IntN(len(g.Members))
	process := g.Members[i].Process
	switch r.IntN(7) {
	case 0:
		g = with(g, processOf(name, 1+r.IntN(4)))
	case 1:
		g = with(g, []TaskMember{{ID: name, Process: process}})
	case 2:
		if rest := without(g, process); len(rest.Members) > 0 {
			g = rest
		}
	case 3:
		g.Standbys = r.IntN(4)
	case 4:
		g.Subtopologies[r.IntN(len(g.Subtopologies))] = Subtopology{r.IntN(25), r.IntN(3) > 0}
	case 5:
		g.Members[i].Previous = Tasks{Active: []Task{anyTask(), anyTask()}, Standby: []Task{anyTask(), anyTask()}}
	case 6:
		g.Offsets = map[string][]TaskOffset{}
		for range 60 {
			p := fmt.Sprint("p", r.IntN(7))
			g.Offsets[p] = append(g.Offsets[p], TaskOffset{anyTask(), int64(r.IntN(5) - 1)})
		}
	}
	return g
}

func TestTasks_NoMembers(t *testing.T) {
	if got := AssignTasks(TaskGroup{Subtopologies: []Subtopology{{2, true}}, Standbys: 1}); len(got) != 0 {
		t.Errorf("result = %v, want none", got)
	}
}

// Member "a-0" has one task too many. Each case removes the destination that won the case before.
func TestTasks_OrderOfPreference(t *testing.T) {
	x, y := Task{0, 0}, Task{0, 1}
	g := TaskGroup{Subtopologies: []Subtopology{{2, true}}, Offsets: map[string][]TaskOffset{"c": {{y, 5}}, "d": {{y, 9}}, "b": {{y, -3}}}}
	g.Members = slices.Concat(processOf("a", 2), processOf("b", 1), processOf("c", 1), processOf("d", 1), processOf("e", 2))
	g.Members[0].Previous.Active = []Task{x, y}
	g.Members[6].Previous.Standby = []Task{y}
	for _, want := range []string{"a-1", "e-1", "d-0", "c-0", "b-0"} {
		result := assignChecked(t, g)
		i := slices.IndexFunc(g.Members, func(m TaskMember) bool { return m.ID == want })
		if len(result[i].Active) != 1 || want != "a-1" && want != "b-0" && result[i].Active[0] != y {
			t.Fatalf("%s did not get the task: %v of %v", want, result, g.Members)
		}
		g.Members = slices.Delete(g.Members, i, i+1)
	}
}

func TestTasks_FullStandbyMemberPassesTheTaskToItsProcess(t *testing.T) {
	x, y := Task{0, 0}, Task{0, 1}
	g := TaskGroup{Subtopologies: []Subtopology{{2, true}}, Members: threadsOf(1, 2), Offsets: map[string][]TaskOffset{"p0": {{y, 9}}}}
	g.Members[1].Previous = Tasks{Active: []Task{x}, Standby: []Task{y}}
	if got := assignChecked(t, g); !slices.Equal(got[2].Active, []Task{y}) {
		t.Errorf("result = %v, want %v on the last member", got, y)
	}
}

func TestTasks_TaskWithoutMemberChoosesFirst(t *testing.T) {
	x, y, z := Task{0, 0}, Task{0, 1}, Task{0, 2}
	g := TaskGroup{Subtopologies: []Subtopology{{3, true}}, Members: threadsOf(1, 1, 1)}
	g.Members[0].Previous.Active = []Task{x, y}
	g.Members[1].Previous.Standby = []Task{x, z}
	if got := assignChecked(t, g); !slices.Equal(got[1].Active, []Task{z}) {
		t.Errorf("result = %v, want %v on its standby's member", got, z)
	}
}

func TestTasks_UnknownOffsetIsIgnored(t *testing.T) {
	g := TaskGroup{Subtopologies: []Subtopology{{1, true}}, Members: threadsOf(1, 1)}
	want := assignChecked(t, g)
	g.Offsets = map[string][]TaskOffset{"p1": {{Task{0, 0}, -3}}}
	if got := assignChecked(t, g); !reflect.DeepEqual(got, want) {
		t.Errorf("result = %v, want %v", got, want)
	}
}

func TestTasks_ProcessesTakeTurns(t *testing.T) {
	got := assignChecked(t, TaskGroup{Subtopologies: []Subtopology{{2, true}}, Members: threadsOf(2, 2)})
	if n := len(got[0].Active) + len(got[1].Active); n != 1 {
		t.Errorf("the first process has %d of 2 tasks: %v", n, got)
	}
}

func activeOf(g TaskGroup, result []Tasks, process string) (tasks []Task) {
	for i, m := range g.Members {
		if m.Process == process {
			tasks = append(tasks, result[i].Active...)
		}
	}
	return tasks
}

func TestTasks_RestartedProcessGetsItsTasksBack(t *testing.T) {
	g := TaskGroup{Subtopologies: []Subtopology{{12, true}, {12, true}}, Members: threadsOf(2, 2, 2)}
	first := assignChecked(t, g)
	before := activeOf(g, first, "p1")
	g = without(adopt(g, first), "p1")
	g = with(adopt(g, assignChecked(t, g)), processOf("p1", 2))
	g.Offsets = map[string][]TaskOffset{}
	for _, task := range before {
		g.Offsets["p1"] = append(g.Offsets["p1"], TaskOffset{task, 100})
	}
	if after := activeOf(g, assignChecked(t, g), "p1"); common(before, after) != len(before) {
		t.Errorf("active tasks after the restart = %v, want %v", after, before)
	}
}

// With a standby, the restarted process has the state of every task, and could fill its threads with stateful tasks alone.
func TestTasks_RestartedProcessAlsoGetsStatelessTasks(t *testing.T) {
	for _, together := range []bool{true, false} {
		g := TaskGroup{Subtopologies: []Subtopology{{4, false}, {4, true}}, Standbys: 1, Members: threadsOf(2)}
		g.Offsets = map[string][]TaskOffset{"p1": {{Task{1, 0}, 9}, {Task{1, 1}, 9}, {Task{1, 2}, 9}, {Task{1, 3}, 9}}}
		result := assignChecked(t, g)
		for i, thread := range processOf("p1", 2) {
			g = with(g, []TaskMember{thread})
			g.Members = adopt(g, append(result, Tasks{}, Tasks{})).Members
			if i == 1 || !together {
				result = assignChecked(t, g)
			}
		}
		if got := spread(g, result); got != 0 {
			t.Errorf("threads join together: %t; the counts of a subtopology differ by %d, want 0: %v", together, got, result)
		}
	}
}

// restores counts the stateful tasks that a process gets, in any role, without having held them.
func restores(g TaskGroup, result []Tasks) map[string]int {
	held, counts := map[processTask]bool{}, map[string]int{}
	for _, m := range g.Members {
		for _, task := range slices.Concat(m.Previous.Active, m.Previous.Standby) {
			held[processTask{m.Process, task}] = true
		}
	}
	for i, m := range g.Members {
		for _, task := range slices.Concat(result[i].Active, result[i].Standby) {
			if g.Subtopologies[task.Subtopology].Stateful && !held[processTask{m.Process, task}] {
				counts[m.Process]++
			}
		}
	}
	return counts
}

func TestTasks_JoinRestoresOnlyOnTheNewProcessAndSpreadsSubtopologies(t *testing.T) {
	g := TaskGroup{Subtopologies: []Subtopology{{48, true}, {48, false}, {24, true}}, Standbys: 1, Members: threadsOf(2, 2)}
	for _, process := range []string{"a", "b"} {
		g = with(adopt(g, assignChecked(t, g)), processOf(process, 2))
		result := assignChecked(t, g)
		if got, want := restores(g, result), map[string]int{process: 2 * 72 * 2 / len(g.Members)}; !reflect.DeepEqual(got, want) {
			t.Errorf("restored tasks after the join of %s = %v, want %v", process, got, want)
		}
		if got := spread(g, result); got != 0 {
			t.Errorf("after the join of %s, the counts of a subtopology differ by %d: %v", process, got, result)
		}
	}
}

func TestTasks_StandbysTakeOverFromALeavingProcess(t *testing.T) {
	g := TaskGroup{Subtopologies: []Subtopology{{12, true}}, Standbys: 2, Members: threadsOf(2, 2, 2)}
	g = without(adopt(g, assignChecked(t, g)), "p1")
	if got := restores(g, assignChecked(t, g)); len(got) > 0 {
		t.Errorf("restored tasks = %v, want none", got)
	}
}

// The other processes are idle, so balance allows each of them.
func TestTasks_NewStandbyGoesWhereTheStateIs(t *testing.T) {
	x, y := Task{0, 0}, Task{0, 1}
	g := TaskGroup{Subtopologies: []Subtopology{{1, true}}, Standbys: 1, Members: threadsOf(1, 1, 1, 1)}
	g.Members[0].Previous.Active = []Task{x}
	g.Offsets = map[string][]TaskOffset{"p2": {{x, 3}}, "p3": {{x, 4}}}
	if got := assignChecked(t, g); !slices.Equal(got[3].Standby, []Task{x}) {
		t.Errorf("result = %v, want the standby on the process with the highest offset", got)
	}
	g = TaskGroup{Subtopologies: []Subtopology{{2, true}}, Standbys: 1, Members: threadsOf(1, 1, 1)}
	g.Members[2].Previous.Active = []Task{x, y}
	g.Members[1].Previous.Standby = []Task{x}
	g.Members[0].Previous.Standby = []Task{y}
	if got := restores(g, assignChecked(t, g)); len(got) > 0 {
		t.Errorf("restored tasks = %v, want the last active member to keep a standby", got)
	}
}

func BenchmarkAssignTasks(b *testing.B) {
	fresh := TaskGroup{Subtopologies: slices.Repeat([]Subtopology{{100, true}}, 100), Standbys: 2}
	fresh.Members = threadsOf(slices.Repeat([]int{4}, 250)...)
	stable := adopt(fresh, AssignTasks(fresh))
	small, uneven := fresh, fresh
	small.Members = fresh.Members[:12]
	uneven.Members = threadsOf(900, 90, 8, 1, 1)
	for _, c := range []struct {
		name string
		g    TaskGroup
	}{
		{"new", fresh}, {"unchanged", stable}, {"join", with(stable, processOf("new", 4))}, {"leave", without(stable, "p7")},
		{"from 12 members", with(adopt(small, AssignTasks(small)), fresh.Members[12:])}, {"uneven processes", uneven},
	} {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				AssignTasks(c.g)
			}
		})
	}
}
