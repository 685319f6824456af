package topics

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/units"
)

// alterReplicas asks for another number of copies of topics. The brokers copy in the
// background; what is dropped goes when the rest is in sync.
func (a *App) alterReplicas(ctx context.Context, adm *kadm.Client, names []string, o TopicAlter) error {
	all, err := adm.ListTopicsWithInternal(ctx)
	if err != nil {
		return err
	}
	brokers, err := adm.ListBrokers(ctx)
	if err != nil {
		return err
	}
	wanted := map[string]int{}
	for _, name := range names {
		wanted[name] = o.replicas
	}
	if all, err = withTargetReplicas(ctx, a, all, wanted); err != nil {
		return err
	}
	if o.replicas == 1 {
		a.warnOneCopy(len(brokers))
	}
	spread := newSpread(brokers, all, goingBrokers(ctx, a))
	var list []topicResult
	var firstErr error
	var q kadm.AlterPartitionAssignmentsReq
	for _, name := range names {
		t, ok := all[name]
		if err := t.Err; !ok || err != nil {
			err = display.CmpOr(err, kerr.UnknownTopicOrPartition)
			list, firstErr = append(list, failed(name, err, "")), display.CmpOr(firstErr, err)
			continue
		}
		if !spread.canResize(t, o.replicas) {
			return failure.Usagef("--replicas %d: the cluster has only %s", o.replicas,
				units.PluralAs(len(brokers), "broker that runs", "brokers that run"))
		}
		r := topicResult{Topic: name, Result: "nothing-to-do", Detail: "every partition has " + units.Plural(o.replicas, "replica")}
		if had := spread.resizeTopic(t, o.replicas, &q); had > 0 {
			r.Result, r.Detail = "would-alter", fmt.Sprintf("replicas: %d -> %d; \"topic describe\" shows the progress", had, o.replicas)
			if message, err := plan.CheckFewerReplicas(ctx, adm, t, o.replicas, 0); err != nil {
				r, firstErr = failed(name, err, message), display.CmpOr(firstErr, err)
			}
		}
		list = append(list, r)
	}
	if firstErr != nil && len(names) > 1 {
		defer a.Talk(nothingChanged)
	}
	if o.dryRun || firstErr != nil || len(q) == 0 {
		return a.resultsHere(list, firstErr)
	}
	resp, err := adm.AlterPartitionAssignments(ctx, q)
	if err != nil {
		return err
	}
	for i := range list {
		if list[i].Result == "would-alter" {
			list[i].Result = "altered"
		}
		for _, p := range resp[list[i].Topic] {
			if p.Err != nil {
				list[i], firstErr = failed(list[i].Topic, p.Err, p.ErrMessage), display.CmpOr(firstErr, p.Err)
			}
		}
	}
	return a.resultsHere(list, firstErr)
}

// spread counts replicas by broker, so that new ones go where the fewest are.
type spread struct {
	live     []int32
	replicas map[int32]int
	racks    map[int32]string
	going    func() map[int32]bool // drained or decommissioned: they get a replica last
}

// goingBrokers asks once, when a replica needs a place.
func goingBrokers(ctx context.Context, a *App) func() map[int32]bool {
	return sync.OnceValue(func() map[int32]bool {
		ctx, cancel := context.WithTimeout(ctx, ops.DoorAnswerMax)
		defer cancel()
		members, _ := ops.Members(ctx, a.Conn) // brokers of another make have no stages
		going := map[int32]bool{}
		for _, m := range members {
			going[int32(m.ID)] = m.Stage == "draining" || m.Stage == "leaving"
			if m.Broker && m.Fenced && m.Rack != "" {
				a.Talk("warning: broker %d in rack %s is down, and gets no new replica: when it is back, `holdfast cluster balance` "+
					"spreads partitions over the racks", m.ID, display.Clean(m.Rack))
			}
		}
		return going
	})
}

func newSpread(brokers kadm.BrokerDetails, topics kadm.TopicDetails, going func() map[int32]bool) *spread {
	s := &spread{going: going, replicas: map[int32]int{}, racks: map[int32]string{}}
	for _, b := range brokers {
		s.live = append(s.live, b.NodeID)
		if b.Rack != nil {
			s.racks[b.NodeID] = *b.Rack
		}
	}
	for _, t := range topics {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				s.replicas[id]++
			}
		}
	}
	return s
}

// canResize reports whether a running broker is left for each replica that the topic lacks.
func (s *spread) canResize(t kadm.TopicDetail, n int) bool {
	for _, p := range t.Partitions {
		if len(p.Replicas)+len(without(s.live, p.Replicas)) < n {
			return false
		}
	}
	return true
}

// resizeTopic asks for n replicas of each partition of a topic. It returns how many one
// has that changes, 0 where none does.
func (s *spread) resizeTopic(t kadm.TopicDetail, n int, q *kadm.AlterPartitionAssignmentsReq) (had int) {
	for _, p := range t.Partitions.Sorted() {
		if len(p.Replicas) != n {
			had = len(p.Replicas)
			q.Assign(t.Topic, p.Partition, s.resize(p, n))
		}
	}
	return had
}

// resize is the partition's replicas with so many of them: the first stays the
// preferred leader. New ones go to racks that have none, then to brokers with the
// fewest; those that are not in sync, and do not lead, are dropped first, and then
// those that add no rack.
func (s *spread) resize(p kadm.PartitionDetail, n int) []int32 {
	to := slices.Clone(p.Replicas)
	for len(to) > n {
		worth := func(id int32) []int {
			return []int{btoi(id == p.Leader), btoi(slices.Contains(p.ISR, id)), -s.rackCost(to, id)}
		}
		drop := 0
		for i, id := range to {
			if slices.Compare(worth(id), worth(to[drop])) <= 0 {
				drop = i
			}
		}
		s.replicas[to[drop]]--
		to = slices.Delete(to, drop, drop+1)
	}
	for len(to) < n {
		next, best := int32(-1), [4]int{}
		for _, id := range s.live {
			if slices.Contains(to, id) {
				continue
			}
			cost := [4]int{btoi(s.going()[id]), s.rackCost(to, id), s.replicas[id], int(id)}
			if next < 0 || slices.Compare(cost[:], best[:]) < 0 {
				next, best = id, cost
			}
		}
		s.replicas[next]++
		to = append(to, next)
	}
	return to
}

// rackCost counts the other replicas in the broker's rack. A broker without a rack adds none, and so counts as sharing one.
func (s *spread) rackCost(replicas []int32, id int32) (others int) {
	if s.racks[id] == "" {
		return 1
	}
	for _, other := range replicas {
		others += btoi(other != id && s.racks[other] == s.racks[id])
	}
	return others
}

func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}
