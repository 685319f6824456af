package groupassignor

import "slices"

// assignStandbys keeps the previous standbys, adds the missing ones where a task's state is or else on the idlest
// thread, and then balances the threads.
func (p *taskPlan) assignStandbys() {
	p.Standbys = min(p.Standbys, len(p.processes)-1)
	for m := range p.threads {
		p.update(m)
	}
	for _, c := range slices.Concat(p.lastStandby, p.lastActive, p.reported) {
		t := &p.tasks[c.task]
		inProcess := func(m int) bool { return p.threads[m].process == p.threads[c.to.start].process }
		if p.needsStandby(t) && !inProcess(t.active) && !slices.ContainsFunc(t.standbys, inProcess) {
			p.addStandby(t, p.idlest.min(c.to).index)
		}
	}
	for i := range p.tasks {
		for t := &p.tasks[i]; p.needsStandby(t); {
			p.addStandby(t, p.idlestWithout(t))
		}
	}
	for p.balanceStandbys() { // ends, because each move lowers the sum of the squared loads
	}
}

func (p *taskPlan) needsStandby(t *plannedTask) bool {
	return p.Subtopologies[t.Subtopology].Stateful && len(t.standbys) < p.Standbys
}

func (p *taskPlan) addStandby(t *plannedTask, m int) {
	t.standbys = append(t.standbys, m)
	p.threads[m].standbys = append(p.threads[m].standbys, t)
	p.threads[m].load++
	p.update(m)
}

// idlestWithout returns the idlest thread of the processes that do not hold `t`, or -1.
func (p *taskPlan) idlestWithout(t *plannedTask) int {
	holders := append(append(make([]int, 0, 8), t.active), t.standbys...)
	slices.Sort(holders)
	best, start := noEntry, 0
	for _, m := range holders {
		best = lower(best, p.idlest.min(span{start, p.threads[m].process.start}))
		start = p.threads[m].process.end
	}
	return lower(best, p.idlest.min(span{start, len(p.threads)})).index
}

// balanceStandbys tries once to move each standby, and reports whether one has moved. It always takes the busiest
// thread's next standby, from the last to the first, so that those which the thread had before move last.
func (p *taskPlan) balanceStandbys() (moved bool) {
	all, busiest, untried := span{0, len(p.threads)}, newMinTree(len(p.threads)), make([]int, len(p.threads))
	for m, t := range p.threads {
		busiest.set(m, -int64(t.load))
		untried[m] = len(t.standbys)
	}
	for {
		m := busiest.min(all).index
		if m < 0 || p.threads[m].load < p.threads[p.idlest.min(all).index].load+2 {
			return moved
		}
		if untried[m] == 0 {
			busiest.remove(m)
			continue
		}
		untried[m]--
		moved = p.moveStandby(m, untried[m]) || moved
		busiest.set(m, -int64(p.threads[m].load))
	}
}

// moveStandby moves the standby at index i of thread m to a thread that has at least two tasks fewer, if it can.
func (p *taskPlan) moveStandby(m, i int) bool {
	from := &p.threads[m]
	t, to := from.standbys[i], p.idlest.min(from.process).index
	if other := p.idlestWithout(t); other >= 0 && p.threads[other].load < p.threads[to].load {
		to = other
	}
	if from.load < p.threads[to].load+2 {
		return false
	}
	last := len(from.standbys) - 1
	from.standbys[i] = from.standbys[last]
	from.standbys = from.standbys[:last]
	from.load--
	p.update(m)
	t.standbys = slices.DeleteFunc(t.standbys, func(holder int) bool { return holder == m })
	p.addStandby(t, to)
	return true
}
