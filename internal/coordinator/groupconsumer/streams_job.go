package groupconsumer

import (
	"holdfast/internal/coordinator/groupassignor"
	"holdfast/internal/coordinator/streamstopology"
)

// assignTasks is Run for a streams group. No member gets a first task until all topics of the topology exist and fit.
func (j *Job) assignTasks(metadata Metadata) *Result {
	resolution := streamstopology.Resolve(j.topology, func(topic string) (int32, bool) {
		_, partitions := metadata.Topic(topic)
		return int32(partitions), partitions > 0
	})
	if j.hasRun {
		resolution = resolution.AfterStart()
	}
	input := groupassignor.TaskGroup{Standbys: j.standbys, Offsets: map[string][]groupassignor.TaskOffset{}}
	for _, sub := range resolution.Subtopologies {
		input.Subtopologies = append(input.Subtopologies, groupassignor.Subtopology{Tasks: int(sub.Tasks), Stateful: sub.Stateful})
	}
	for i := range j.members {
		c := &j.members[i]
		input.Members = append(input.Members, groupassignor.TaskMember{ID: c.id, Process: c.process, Previous: byRole(c.target)})
		input.Offsets[c.process] = append(input.Offsets[c.process], c.taskOffsets...)
	}
	result := &Result{job: j, resolution: resolution}
	for i, tasks := range groupassignor.AssignTasks(input) {
		var target []partition
		for _, t := range tasks.Active {
			target = append(target, taskAs(t, role{}))
		}
		standby := standbyIn(j.members[i].process)
		for _, t := range tasks.Standby {
			target = append(target, taskAs(t, standby))
		}
		result.targets = append(result.targets, sorted(target))
	}
	return result
}

func byRole(list []partition) (tasks groupassignor.Tasks) {
	for _, p := range list {
		if isStandby(p) {
			tasks.Standby = append(tasks.Standby, taskOf(p))
		} else {
			tasks.Active = append(tasks.Active, taskOf(p))
		}
	}
	return tasks
}

// adoptResolution makes a job's view of the topics the one that heartbeats report.
func (g *Group) adoptResolution(s *Step, resolution *streamstopology.Resolution) {
	if resolution.Status == streamstopology.Ready && !g.streams.lacksMemory {
		g.beginRun(s)
	}
	g.saveRun(s)
	if g.streams.status() != resolution.Status {
		g.changedAt = s.Now
	}
	g.streams.resolution, g.streams.endpoints.isFresh = resolution, false
}
