package healthcheck_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// digits parses each character of `text` as a broker ID.
func digits(text string) (ids []kafka.BrokerID) {
	for _, c := range text {
		ids = append(ids, kafka.BrokerID(c-'0'))
	}
	return ids
}

// fiveBrokers returns a cluster of five brokers with the voters 1, 2 and 3, and one partition.
func fiveBrokers(replicas, isr string, minISR int) *healthcheck.Cluster {
	p := healthcheck.Partition{TopicPartition: kafka.TopicPartition{Topic: "t"}, Leader: kafka.NoBroker, Replicas: digits(replicas),
		ISR: digits(isr), MinISR: minISR}
	if isr != "" {
		p.Leader = p.ISR[0]
	}
	c := &healthcheck.Cluster{Partitions: []healthcheck.Partition{p}}
	for _, id := range digits("12345") {
		c.Brokers = append(c.Brokers, healthcheck.Broker{ID: id, Listens: true})
	}
	for _, id := range digits("123") {
		c.Controllers = append(c.Controllers, healthcheck.Controller{ID: id, Up: true})
	}
	return c
}

func TestCanStop(t *testing.T) {
	const yes, unknown, no = finding.Warning, finding.Unknown, finding.Problem
	type cluster = *healthcheck.Cluster
	check := func(id int, x finding.Finding) func(cluster) {
		return func(c cluster) { c.Brokers[id-1].Checks = []finding.Finding{x} }
	}
	for _, x := range []struct {
		name, replicas, isr string
		minISR              int
		change              func(cluster)
		stop                string
		want                finding.Severity
		says                string
	}{
		{"one of three", "345", "345", 2, nil, "4", yes, "0: topic t, partition 0 refuses writes if broker 3 or 5 stops"},
		{"a voter", "345", "345", 2, nil, "1", yes, "0: the controllers lose their majority if broker 2 or 3 stops"},
		{"room for another", "12345", "12345", 2, nil, "4", yes, "1: the controllers lose their majority if any 2 of"},
		{"two of three", "345", "345", 2, nil, "45", no, "1 of 3 replicas would be in sync, min.insync.replicas is 2; stop fewer"},
		{"all three", "345", "345", 2, nil, "345", no, "offline: no copy that is in sync would be left; stop fewer"},
		{"named twice", "345", "345", 2, nil, "44", yes, "0: topic t"},
		{"two voters", "345", "345", 2, nil, "12", no, "1 of 3 controllers would run, and a majority is 2; stop fewer"},
		{"another catches up", "345", "34", 2, nil, "4", no, "let broker 5 catch up"},
		{"it catches up itself", "345", "34", 2, nil, "5", yes, "0: topic t"},
		{"writes wait for it", "345", "3", 2, nil, "5", no, "let broker 4 catch up"},
		{"another is down", "345", "34", 2, func(c cluster) { c.Brokers[4].Fenced = true }, "4", no, "start broker 5"},
		{"the only copy", "4", "4", 1, nil, "4", no, "only copy is there; add replicas (`holdfast topic alter t -r 3`)"},
		{"min ISR is all", "345", "345", 3, nil, "4", no, "topic alter t -r 4"},
		{"one copy goes on", "45", "45", 1, nil, "4", yes, "one copy would acknowledge writes alone"},
		{"the other copy is damaged", "45", "45", 1, check(5, finding.CorruptData.New("")),
			"4", no, "last safe copy"},
		{"the only copy in sync is damaged", "45", "5", 1, check(5, finding.CorruptData.New("")),
			"4", no, "last safe copy"},
		{"no leader", "345", "", 2, nil, "4", no, "no leader"},
		{"no leader elsewhere", "345", "", 2, nil, "1", yes, "takes no writes now"},
		{"a leader that is cut off", "345", "345", 2, func(c cluster) { c.Partitions[0].Suspended = true }, "4", no, "no contact"},
		{"deleted", "4", "4", 1, func(c cluster) { c.Partitions[0].Deleted = true }, "4", yes, "it is deleted"},
		{"another waits to stop", "345", "345", 2, check(5, finding.WaitsToStop.New("")), "4", no, "wrong with broker 5"},
		{"another stops", "345", "345", 2, check(5, finding.NotServing.New("")), "4", no, "wrong with broker 5"},
		{"another is full", "345", "345", 2, check(5, finding.DiskFull.New("")), "4", no, "wrong with broker 5"},
		{"a cause of a newer version", "345", "345", 2, check(5, finding.Finding{Kind: &finding.Kind{}, Severity: finding.NotReady,
			Cause: "new"}), "4", no, "wrong with broker 5"},
		{"another replica fails", "345", "345", 2,
			func(c cluster) { c.Partitions[0].States = []healthcheck.Replica{{Broker: 5, Fault: "EIO"}} }, "4", no, "1 of 3 replicas"},
		{"a voter is behind", "345", "345", 2, func(c cluster) { c.Controllers[1].Behind = true }, "1", no, "let broker 2 catch up"},
		{"a voter is down", "345", "345", 2, func(c cluster) { c.Controllers[1].Up = false }, "1", no, "1 of 3 controllers"},
		{"the only voter", "345", "345", 2, func(c cluster) { c.Controllers = c.Controllers[:1] }, "1", no, "have three members vote"},
		{"an unknown id", "345", "345", 2, nil, "49", no, "no member with the id 9"},
		{"it hangs itself", "345", "345", 2, func(c cluster) { c.Brokers[3].Silent = healthcheck.ErrNoAnswer }, "4", yes, "0: topic t"},
		{"another is silent", "345", "345", 2, func(c cluster) { c.Brokers[4].Silent = errors.New("why") }, "4", unknown, "why"},
		{"min ISR is not known", "345", "345", 0, nil, "4", unknown, "could not be asked"},
		{"nobody says who votes", "345", "345", 2, func(c cluster) { c.Controllers = nil }, "4", unknown, "no controller"},
		{"an answer is missing", "345", "345", 2, func(c cluster) { c.Unanswered = []string{"late"} }, "4", unknown, "late"},
		{"other brokers", "345", "345", 2, func(c cluster) { c.Foreign = true }, "4", unknown, "not Holdfast's"},
	} {
		c := fiveBrokers(x.replicas, x.isr, x.minISR)
		if x.change != nil {
			x.change(c)
		}
		v := c.CanStop(digits(x.stop))
		said := fmt.Sprintf("%d: %s", v.Headroom, v.Tightest)
		for _, o := range v.Obstacles {
			said += "\n" + o.Text + "; " + o.Advice
		}
		if v.Worst() != x.want || !strings.Contains(said, x.says) || (v.Tightest != "") != (x.want == yes) {
			t.Errorf("%s: severity %d, want %d and %q:\n%s", x.name, v.Worst(), x.want, x.says, said)
		}
		incurable := []string{"the only copy", "min ISR is all", "the only voter", "other brokers"}
		r := c.CanReplace(digits(x.stop)[0])
		if len(x.stop) == 1 && (len(r.Reasons) == 0) != (x.want == yes || slices.Contains(incurable, x.name)) {
			t.Errorf("%s: an upgrade is told %+v", x.name, r)
		}
	}
}

// Headroom is exact: any set of that many additional brokers may stop, and some set with one more may not.
func TestCanStop_Headroom(t *testing.T) {
	subset := func(bits int) []kafka.BrokerID {
		return slices.DeleteFunc(digits("12345"), func(id kafka.BrokerID) bool { return bits&(1<<(id-1)) == 0 })
	}
	for isr := 1; isr < 32; isr++ {
		for minISR := 1; minISR <= len(subset(isr)); minISR++ {
			c := fiveBrokers("12345", "1", minISR)
			c.Partitions[0].ISR = subset(isr)
			for stop := 1; stop < 32; stop++ {
				v, fewest := c.CanStop(subset(stop)), 5
				for more := range 32 {
					if then := c.CanStop(subset(stop | more)); then.Worst() != finding.Warning {
						fewest = min(fewest, len(subset(more&^stop)))
					}
				}
				if v.Worst() == finding.Warning && v.Headroom != fewest-1 {
					t.Fatalf("ISR %v, min %d, without %v: headroom %d, but %d more halt it", subset(isr), minISR, subset(stop),
						v.Headroom, fewest)
				}
			}
		}
	}
}

func TestCanStop_SaysManyInFewLines(t *testing.T) {
	c := fiveBrokers("4", "4", 1)
	for i := range 2000 {
		p := c.Partitions[0]
		p.Topic = fmt.Sprint("t", i)
		c.Partitions = append(c.Partitions, p)
	}
	if v := c.CanStop(digits("4")); len(v.Obstacles) > 20 || !strings.Contains(v.Obstacles[len(v.Obstacles)-1].Text, "more topics") {
		t.Errorf("%d lines, the last: %v", len(v.Obstacles), v.Obstacles[len(v.Obstacles)-1])
	}
}

// Each case checks which replicas broker 1 waits for before its controlled shutdown. The min ISR is 2.
func TestWaitBeforeStop(t *testing.T) {
	for _, x := range []struct {
		name, replicas, isr, adding, removing string
		fenced, leaving, unfit                string
		deleted                               bool
		awaited                               string
	}{
		{name: "all are in sync", replicas: "123", isr: "123"},
		{name: "another catches up", replicas: "123", isr: "21", awaited: "3"},
		{name: "both others catch up", replicas: "123", isr: "1", awaited: "23"},
		{name: "it catches up itself", replicas: "123", isr: "2"},
		{name: "enough are left", replicas: "1234", isr: "123"},
		{name: "the other is down", replicas: "123", isr: "12", fenced: "3"},
		{name: "the other shuts down", replicas: "123", isr: "12", leaving: "3"},
		{name: "the other is unfit", replicas: "123", isr: "12", unfit: "3"},
		{name: "the one in sync stops too", replicas: "123", isr: "12", unfit: "2"},
		{name: "one is not enough", replicas: "123", isr: "1", fenced: "3"},
		{name: "it is fenced itself", replicas: "123", isr: "21", fenced: "1"},
		{name: "it is needed at any time", replicas: "12", isr: "1"},
		{name: "a deleted topic", replicas: "123", isr: "12", deleted: true},
		{name: "a dead one is replaced", replicas: "1243", isr: "12", adding: "4", removing: "3", fenced: "3", awaited: "4"},
		{name: "a move takes the other away", replicas: "132", isr: "12", adding: "3", removing: "2"},
		{name: "a move takes it away", replicas: "231", isr: "21", adding: "3", removing: "1", awaited: "3"},
		{name: "a move that cannot end", replicas: "1243", isr: "12", adding: "4", removing: "3", fenced: "4", awaited: "3"},
	} {
		topic := kafka.TopicID{9}
		records := []meta.Record{&meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: meta.FeatureLevelMax}}
		for _, id := range digits("1234") {
			records = append(records, &meta.Broker{ID: id, Starts: 1, Fenced: slices.Contains(digits(x.fenced), id),
				ShuttingDown: slices.Contains(digits(x.leaving), id)})
		}
		records = append(records, &meta.TopicRecord{ID: topic, Name: "t"}, &meta.PartitionRecord{TopicID: topic,
			Replicas: digits(x.replicas), Directories: make([]kafka.DirectoryID, len(x.replicas)), ISR: digits(x.isr),
			Leader: digits(x.isr)[0], Adding: digits(x.adding), Removing: digits(x.removing), MinISR: 2, LowestMinISR: 2,
			TargetReplicas: len(x.replicas) - len(x.adding)})
		if x.deleted {
			records = append(records, &meta.TopicLifecycle{ID: topic, Name: meta.WithID("t", topic),
				Lifecycle: meta.Lifecycle{Deleted: &meta.Deletion{}}})
		}
		image, _, err := meta.Empty().Apply(100, records)
		if err != nil {
			t.Fatalf("%s: %v", x.name, err)
		}
		w := healthcheck.StoppingBroker{Self: 1, Unavailable: digits(x.unfit)}.Wait(image)
		if !slices.Equal(w.Awaited, digits(x.awaited)) || (w.Partitions > 0) != (x.awaited != "") {
			t.Errorf("%s: %+v, want a wait for %q", x.name, w, x.awaited)
		}
	}
}
