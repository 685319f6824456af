package cluster

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// fiveBrokers returns a cluster with the voters 1, 2 and 5. Broker 5 is being decommissioned and has no replicas
// left.
func fiveBrokers() decommissionView {
	l := decommissionView{voters: []int32{1, 2, 5}}
	for id := kafka.BrokerID(1); id <= 5; id++ {
		l.members = append(l.members, report.Member{ID: id, MayVote: true})
		l.status.Brokers = append(l.status.Brokers, reassignment.BrokerStatus{ID: id, Stage: "staying"})
	}
	l.status.Brokers[4].Stage = "leaving"
	return l
}

func TestLeavers_ThreeVotersStay(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*decommissionView)
		want   []int32
	}{
		"the first that can":   {func(*decommissionView) {}, []int32{1, 2, 3}},
		"not one that is down": {func(l *decommissionView) { l.members[2].Fenced = true }, []int32{1, 2, 4}},
		"nor one that leaves":  {func(l *decommissionView) { l.status.Brokers[2].Stage = "leaving" }, []int32{1, 2, 4}},
		"live ones of five": {func(l *decommissionView) { l.voters, l.members[0].Fenced = []int32{1, 2, 3, 4, 5}, true },
			[]int32{2, 3, 4}},
		"nobody can": {func(l *decommissionView) { l.members[2].MayVote, l.members[3].MayVote = false, false }, nil},
	} {
		l := fiveBrokers()
		c.change(&l)
		if got, err := l.nextVoters([]int32{5}); !slices.Equal(got, c.want) || (err == nil) != (c.want != nil) {
			t.Errorf("%s: %v, %v; want %v", name, got, err, c.want)
		}
	}
}

func TestLeavers_SafeToStop(t *testing.T) {
	for waits, change := range map[string]func(*decommissionView){
		"":                     func(*decommissionView) {},
		"still holds replicas": func(l *decommissionView) { l.status.Brokers[4].Now.Replicas = 1 },
		"still votes":          func(l *decommissionView) { l.voters = []int32{1, 2, 5} },
		"still names":          func(l *decommissionView) { l.named = []int32{1, 2, 5} },
		"about to remove it":   func(l *decommissionView) { l.members[4].Fenced = true },
		"keeps the files":      func(l *decommissionView) { l.status.Brokers[4].RetainedReplicas = 1 },
		"cluster unregister 5": func(l *decommissionView) { l.members[4].Fenced, l.members[4].Retains = true, true },
		"has not heard yet":    func(l *decommissionView) { l.members[4].Retains = true },
		"has not said":         func(l *decommissionView) { l.status.Brokers[4].DiskPercent = -1 },
	} {
		l := fiveBrokers()
		l.voters = []int32{1, 2, 3}
		change(&l)
		if got := l.progress([]int32{5}, false).Waits; !strings.Contains(got, waits) || (got == "") != (waits == "") {
			t.Errorf("it waits for %q, want %q", got, waits)
		}
	}
}
