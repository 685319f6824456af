package node

import (
	"context"
	"maps"
	"slices"
	"sync"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// This file reports the state of the network links between this broker and the other brokers, and passes suspected
// link failures on to the link monitor.

func (n *Node) suspectLink(id kafka.BrokerID) {
	if p := n.present.Load(); p != nil {
		p.life.Links.Suspect(id)
	}
}

func (n *Node) ownLink(id kafka.BrokerID) reach.Link {
	if p := n.present.Load(); p != nil {
		return p.life.Links.Own(id)
	}
	return reach.Link{From: n.identity().Broker, To: id, State: reach.Unverified}
}

func (n *Node) recheckLinks(ctx context.Context) {
	if n.built.Load() {
		n.life.Links.Recheck(ctx)
	}
}

// relayFor returns a third broker that can relay requests to broker `to`, if the metadata records the direct link
// as broken. The result `needed` is false if the link works or there is no relay.
func (n *Node) relayFor(to kafka.BrokerID) (via kafka.BrokerID, needed bool) {
	image := n.quorum.Image()
	broken := image.BrokenPeerLinks()
	if len(broken) == 0 {
		return kafka.NoBroker, false
	}
	self := n.dir.Identity().NodeID
	if !broken.Has(self, to) {
		return kafka.NoBroker, false
	}
	both := broken.Reached(to, broken.Reached(self, liveOthers(image, self)))
	if len(both) == 0 {
		return kafka.NoBroker, false
	}
	return both[0], true
}

func (n *Node) showLinks(image *meta.Image, v *admin.View) {
	if faults := n.plant.lifecycle(); faults.Plants(faults.HidesLinks) {
		return
	}
	v.Facts.BrokerLinks = n.life.Links.All()
	for _, h := range n.life.Detours.YieldRefusals() {
		v.Checks = append(v.Checks, healthcheck.LeaderRefusesYield(image, h))
	}
	broken := n.life.Links.Broken()
	brokers := slices.DeleteFunc(append(liveOthers(image, v.Broker), v.Broker), func(id kafka.BrokerID) bool {
		return id != v.Broker && !image.Broker(id).Role.HoldsPartitions()
	})
	if reach.BrokenOf(broken).IsCutOff(v.Broker, brokers) {
		v.Checks = append(v.Checks, healthcheck.CutOffBroker(broken))
	}
}

// brokenLinksSuffix describes broken peer links, as a suffix for the message that explains why this broker is still
// fenced. It returns "" if no link is broken.
func brokenLinksSuffix(broken []reach.Link) string {
	if len(broken) == 0 {
		return ""
	}
	explained := max(0, slices.IndexFunc(broken, reach.Link.HasStaleDNS))
	advice := broken[explained].Advice()
	if !broken[explained].HasStaleDNS() && !broken[explained].BothEndsAlive() {
		advice = "start the brokers that are down; if they run, " + advice
	}
	return "; " + healthcheck.DescribeLinks(broken) + "; " + advice
}

// probeLinksAtStart returns the links of a broker that is not registered yet, and so does not monitor its
// links yet. It probes the active controller, the unfenced brokers, and the brokers that this broker has already
// met.
func (n *Node) probeLinksAtStart(ctx context.Context) []reach.Link {
	self := n.dir.Identity().NodeID
	ids := slices.Concat(liveOthers(n.quorum.Image(), self), slices.Collect(maps.Keys(n.peers.Learned())))
	ids = slices.DeleteFunc(append(ids, n.quorum.Leader()), func(id kafka.BrokerID) bool { return id == self || id == kafka.NoBroker })
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	links := make([]reach.Link, len(ids))
	var all sync.WaitGroup
	for i, id := range ids {
		all.Go(func() {
			result, _ := n.peers.Probe(ctx, id) // The link's state in the result describes any failure.
			if links[i] = result.Link; result.Link.State == reach.NoConnection {
				links[i].StaleDNS = n.staleDNS(ctx, id)
			}
		})
	}
	all.Wait()
	return links
}
