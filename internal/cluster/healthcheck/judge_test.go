package healthcheck_test

import (
	"errors"
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/protocol/kafka"
)

// wellOf returns a healthy cluster of `brokers` brokers, of which the first `voters` are voters.
func wellOf(brokers, voters int) *healthcheck.Cluster {
	c := &healthcheck.Cluster{}
	p := healthcheck.Partition{TopicPartition: kafka.TopicPartition{Topic: "t"}, Leader: 1, MinISR: min(2, brokers)}
	for id := kafka.BrokerID(1); int(id) <= brokers; id++ {
		c.Brokers = append(c.Brokers, healthcheck.Broker{ID: id, Address: "b"})
		p.Replicas, p.ISR = append(p.Replicas, id), append(p.ISR, id)
		if int(id) <= voters {
			c.Controllers = append(c.Controllers, healthcheck.Controller{ID: id, Address: "b", Up: true})
		}
	}
	c.Partitions = []healthcheck.Partition{p}
	return c
}

// A cluster is not healthy while a status report is missing. Conditions that waiting cannot resolve do not count as
// problems.
func TestJudge_WhatStatusZeroGuarantees(t *testing.T) {
	type cluster = *healthcheck.Cluster
	removed := func(idle int) func(cluster) {
		return func(c cluster) {
			c.Controllers = append(c.Controllers, healthcheck.Controller{ID: 9})
			c.MarkStrandedVoters(idle)
		}
	}
	controller := func(b healthcheck.Broker) func(cluster) {
		b.ID, b.Address, b.Unlisted, b.OnlyController = 7, "c", true, true
		return func(c cluster) { c.Brokers = append(c.Brokers, b) }
	}
	for _, x := range []struct {
		name            string
		brokers, voters int
		change          func(cluster)
		well            bool
		says            string
	}{
		{"one broker", 1, 1, func(cluster) {}, true, ""},
		{"two brokers", 2, 1, func(cluster) {}, true, ""},
		{"three brokers", 3, 3, func(cluster) {}, true, ""},
		{"no report", 3, 3, func(c cluster) { c.Brokers[1].Silent, c.Brokers[1].Listens = errors.New("why"), true }, false,
			"broker 2 has not reported its state: why"},
		{"a controller without a vote is silent", 3, 3, controller(healthcheck.Broker{Silent: healthcheck.ErrNoAnswer}), false,
			"controller 7 has not reported its state: it does not answer"},
		{"it is fenced", 3, 3, controller(healthcheck.Broker{Fenced: true}), false,
			"controller 7 (c) is down: the others do not hear from it"},
		{"its disk has failed", 3, 3, controller(healthcheck.Broker{Checks: []finding.Finding{finding.StorageFailed.New("EIO")}}), false,
			"controller 7, storage: EIO"},
		{"a live broker does not vote", 5, 5, func(c cluster) { c.Controllers[4].Up = false }, false,
			"controller 5 (b) is down: the others do not hear from it"},
		{"a voter is behind", 3, 3, func(c cluster) { c.Controllers[2].Behind = true }, false,
			"broker 1 may not be stopped yet: writes and commits would stop: 1 of 3 controllers would run, and a majority is 2"},
		{"the voters are not known", 3, 0, func(cluster) {}, false,
			"broker 1 may not be stopped yet: no controller leads, or the cluster does not say which ones vote"},
		{"min ISR is not known", 3, 3, func(c cluster) { c.Partitions[0].MinISR = 0 }, false,
			"broker 1 may not be stopped yet: topic t, partition 0: min.insync.replicas could not be asked"},
		{"a question is open", 3, 3, func(c cluster) { c.Unanswered = []string{"open"} }, false, "open"},
		{"a vote that another can take", 3, 2, removed(1), false, "controller 9 was removed, and has not handed over its vote yet"},
		{"one of five votes", 4, 4, removed(0), false, "controller 9 was removed, and has not handed over its vote yet"},
		{"a vote that nobody can take", 2, 2, removed(0), true, "controller 9 was removed, but keeps its vote until another " +
			"member can take it or `holdfast cluster controllers --set` names the voters. Until then, stopping another voter stops " +
			"writes and commits"},
	} {
		c := wellOf(x.brokers, x.voters)
		x.change(c)
		h := c.Evaluate()
		if says := strings.Join(append(h.Reasons(), h.Of(finding.Warning)...), "; "); h.IsHealthy() != x.well ||
			says != x.says {
			t.Errorf("%s: well %v, %q; want %v, %q", x.name, h.IsHealthy(), says, x.well, x.says)
		}
		for _, b := range c.Brokers {
			if v := c.CanReplace(b.ID); x.well && len(v.Reasons) > 0 {
				t.Errorf("%s: healthy, and broker %d may not be stopped: %v", x.name, b.ID, v.Reasons)
			}
		}
	}
}
