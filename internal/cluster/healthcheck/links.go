package healthcheck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/lifecycle/unreachable"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// linksShown is the maximum number of broken links that are reported individually.
const linksShown = 8

// BrokenLinks returns the broken links between running members, each once. Links to a member that is down are
// omitted, because that outage explains them and is reported separately.
func (c *Cluster) BrokenLinks() (list []reach.Link) {
	down := map[kafka.BrokerID]bool{}
	var reported []reach.Link
	for _, b := range c.Brokers {
		down[b.ID], reported = b.isUnavailable(), append(reported, b.BrokerLinks...)
	}
	for _, l := range reported {
		if l.BothEndsAlive() {
			down[l.From], down[l.To] = false, false
		}
	}
	list = slices.DeleteFunc(reported, func(l reach.Link) bool { return !l.State.IsBroken() || down[l.From] || down[l.To] })
	slices.SortFunc(list, func(a, b reach.Link) int {
		return cmp.Or(a.Pair().Compare(b.Pair()), cmp.Compare(a.From, b.From), cmp.Compare(a.State, b.State),
			cmp.Compare(b.StaleDNS, a.StaleDNS)) // Of two reports of one link, the report with evidence is kept.
	})
	return slices.CompactFunc(list, func(a, b reach.Link) bool { return a.Pair() == b.Pair() })
}

// withoutUnverifiedLinks returns a copy of the cluster without the link reports that are merely unverified, such as
// by a late probe. A network with some packet loss always has such a link.
func (c *Cluster) withoutUnverifiedLinks() *Cluster {
	sure := *c
	sure.Brokers = slices.Clone(c.Brokers)
	for i, b := range sure.Brokers {
		sure.Brokers[i].BrokerLinks = slices.DeleteFunc(slices.Clone(b.BrokerLinks),
			func(l reach.Link) bool { return l.State == reach.Unverified })
	}
	return &sure
}

func (h *Health) links(c *Cluster) {
	list := c.BrokenLinks()
	for _, l := range list[:min(len(list), linksShown)] {
		h.add(finding.BrokenLink, "the link between %s is broken: %s; %s", l.Pair(), l, l.Advice())
	}
	if more := len(list) - linksShown; more > 0 {
		h.add(finding.BrokenLink, "%s broken: the metric holdfast_broker_link_broken has them all",
			units.PluralAs(more, "more link between brokers is", "more links between brokers are"))
	}
}

// staleLinkTo returns a link that fails because the name of member `id` has an outdated DNS answer, or the zero Link.
// The broker that reports such a link has recently had a connection from that member, which may have died since.
func (c *Cluster) staleLinkTo(id kafka.BrokerID) reach.Link {
	for _, b := range c.Brokers {
		for _, l := range b.BrokerLinks {
			if l.HasStaleDNS() && l.From == b.ID && l.To == id {
				return l
			}
		}
	}
	return reach.Link{}
}

// hasStaleDNS reports whether the broker has evidence that a running member's name has an outdated DNS answer.
func (b Broker) hasStaleDNS() bool { return slices.ContainsFunc(b.BrokerLinks, reach.Link.HasStaleDNS) }

// DescribeLinks formats some broken links as a list for a message.
func DescribeLinks(links []reach.Link) string {
	texts := make([]string, len(links))
	for i, l := range links {
		texts[i] = l.String()
	}
	return ListNames(texts)
}

// CutOffBroker returns the check that a broker reports about itself when most other brokers cannot reach it.
func CutOffBroker(links []reach.Link) finding.Finding {
	return finding.CutOff.New("its links to most other brokers are broken: " + DescribeLinks(links))
}

// LeaderRefusesYield returns the controller's check about a leader that reaches too few replicas, but keeps its
// leadership because it has acknowledged uncommitted records with acks=1.
func LeaderRefusesYield(image *meta.Image, h unreachable.YieldRefusal) finding.Finding {
	var names []string
	for _, id := range h.Partitions[:min(len(h.Partitions), maxListed)] {
		if t := image.TopicByID(id.TopicID); t != nil {
			names = append(names, fmt.Sprintf("%s-%d", t.Name, id.Partition))
		}
	}
	which := strings.Join(names, ", ")
	if more := len(h.Partitions) - len(names); more > 0 {
		which += fmt.Sprintf(" and %d more", more)
	}
	return finding.HoldsWeakAcks.Newf(
		"broker %[1]d reaches too few replicas, and goes on leading %[2]s: it has acknowledged records with acks=1 that no other "+
			"replica may have. Repair its links, or run `holdfast cluster demote %[1]d`, which moves the leaders and loses those records",
		h.Broker, which).About(fmt.Sprint(h.Broker))
}
