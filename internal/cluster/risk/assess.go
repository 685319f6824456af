package risk

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Assess works out which failures would lose records or stop writes in a cluster. It keeps no state and does not
// modify `c`.
func Assess(c Cluster) Report {
	a := newAssessment(c)
	r := Report{Findings: slices.Concat(a.clusterFindings, a.voterFindings, c.TierFindings, c.ProducerFindings),
		Unknown: slices.Concat(a.unknown, c.UnknownOfClients), Assumed: a.assumed(c.Topics), Topics: make([]TopicReport, len(c.Topics))}
	r.Level, r.Advice = levelOf(r.Findings, r.Unknown), c.Advice
	sum := newMarginAccumulator()
	for i := range c.Topics {
		t, least := a.topic(&c.Topics[i])
		t.Level = max(t.Level, levelOf(nil, r.Unknown))
		r.Topics[i], r.Level = t, max(r.Level, t.Level)
		sum.add(least, len(t.Unknown) > 0)
	}
	r.Margin = sum.result(a)
	return r
}

// marginAccumulator combines the margins of all topics into the cluster's Margin, which is their minimum.
type marginAccumulator struct {
	least     Margin
	topics    int
	uncertain bool
}

func newMarginAccumulator() marginAccumulator {
	return marginAccumulator{least: Margin{ToLoss: math.MaxInt, ToStop: math.MaxInt}}
}

func (m *marginAccumulator) add(least Margin, uncertain bool) {
	m.least.ToLoss, m.least.ToStop = min(m.least.ToLoss, least.ToLoss), min(m.least.ToStop, least.ToStop)
	m.topics++
	m.uncertain = m.uncertain || uncertain
}

func (m *marginAccumulator) result(a *assessment) Margin {
	least, uncertain := m.least, m.uncertain || len(a.unknown) > 0
	if m.topics == 0 && a.majority != nil {
		least.ToStop = a.majority.Count
	}
	all := least.WithUncertainty(uncertain)
	all.noTopic = m.topics == 0 && !uncertain
	return all
}

// WithUncertainty returns the margin to report. If `uncertain` is true, counts above 1 become NotKnown, because the
// missing information could lower them. A count of 0 or 1 stays, since that failure is known to be enough.
func (m Margin) WithUncertainty(uncertain bool) Margin {
	settle := func(n int) int {
		if n == math.MaxInt || uncertain && n > 1 {
			return NotKnown
		}
		return n
	}
	return Margin{ToLoss: settle(m.ToLoss), ToStop: settle(m.ToStop)}
}

func levelOf(findings []finding.Finding, unknown []string) (level finding.Severity) {
	if len(unknown) > 0 {
		level = finding.Unknown
	}
	for _, f := range findings {
		if f.Severity != finding.Passing {
			level = max(level, f.Severity)
		}
	}
	return level
}

// assessment holds the cluster-wide state that the assessments of all topics share.
type assessment struct {
	members members
	broken  reach.Broken
	floor   config.Floor
	domains []failureDomain // domains lists the hosts and racks with several members, except those that contain the whole cluster.
	load    map[kafka.BrokerID]int
	// majority is the smallest failure that leaves the cluster without an active controller, or nil if it is
	// unknown.
	majority        *Failure
	clusterFindings []finding.Finding // clusterFindings holds the findings that apply to every topic.
	tierFindings    []finding.Finding // tierFindings holds the findings that apply to every tiered topic.
	voterFindings   []finding.Finding // voterFindings holds the findings that apply to topics that need an active controller for writes.
	unknown         []string

	// cache ensures that partitions with the same replicas, state and settings are assessed only once.
	cache map[string]*partitionRisk
	key   []byte
}

func newAssessment(c Cluster) *assessment {
	a := &assessment{members: members{}, load: map[kafka.BrokerID]int{}, cache: map[string]*partitionRisk{},
		unknown: slices.Clone(c.Unknown)}
	a.broken, a.floor = c.Broken, c.Floor
	for _, m := range c.Members {
		a.members[m.ID] = m
	}
	for i := range c.Topics {
		for _, p := range c.Topics[i].Partitions {
			for _, id := range p.Replicas {
				a.load[id]++
			}
		}
	}
	for _, p := range a.members.failureDomains() {
		if len(p.members) == len(a.members) {
			a.clusterFindings = append(a.clusterFindings, singleDomainFinding(p))
			continue
		}
		a.domains = append(a.domains, p)
	}
	a.clusterFindings = slices.Concat(a.clusterFindings, c.BackupFindings, a.members.connectionFindings(), a.members.nameFindings())
	a.tierFindings = c.TierFindings
	a.noteUnknownDomains()
	a.assessVoters(c.NoController)
	return a
}

// noteUnknownDomains records as unknown the members whose host or rack is missing, since it is unclear which other
// members would fail together with them.
func (a *assessment) noteUnknownDomains() {
	if ids := a.members.where(func(m Member) bool { return m.Host == "" && !m.Down }); len(ids) > 0 {
		a.unknown = append(a.unknown, "the host of "+brokers(ids, "and")+" is not known")
	}
	// An unreliable member may not have reported its machine's name, and is listed as unknown for its own reason.
	unnamed := a.members.where(func(m Member) bool {
		return m.Machine == "" && !m.Down && m.Unreliable == "" && (m.Votes || !m.OnlyController)
	})
	if len(unnamed) > 0 && a.hasMachineNames() {
		a.unknown = append(a.unknown, "machine.name is not known of "+brokers(unnamed, "and")+", though it is set on others")
	}
	without := a.members.where(func(m Member) bool { return m.Rack == "" && !m.Down && (m.Votes || !m.OnlyController) })
	if len(without) > 0 && a.hasRacks() {
		a.unknown = append(a.unknown, "broker.rack is not set on "+brokers(without, "and")+", though it is on others")
	}
}

func (a *assessment) hasMachineNames() bool {
	return len(a.members.where(func(m Member) bool { return m.Machine != "" })) > 0
}

func (a *assessment) hasRacks() bool {
	return len(a.members.where(func(m Member) bool { return m.Rack != "" })) > 0
}

func (a *assessment) assumed(topics []Topic) []string {
	list := []string{"disks keep what they have synced", "brokers with different values of machine.name are on different machines"}
	if !a.hasMachineNames() {
		list[1] = "brokers with different host names are on different machines (in containers, set machine.name)"
	}
	if !a.hasRacks() {
		list = append(list, "hosts fail one by one (broker.rack names those that do not)")
	}
	if slices.ContainsFunc(topics, func(t Topic) bool { return t.IsTiered }) {
		list = append(list, "the store keeps the evicted records of tiered topics, of which it has the only copy")
	}
	return list
}

// partitionRisk is the assessment of one partition. It does not depend on the topic name or partition index, so
// equal partitions can share it.
type partitionRisk struct {
	loses, stops []Failure
	least        Margin
	weaknesses   []weakness
	unknown      []string
}

func (a *assessment) riskOf(p Partition, how ackMode) *partitionRisk {
	key := append(a.key[:0], byte(how.lostOn))
	if how.leaderOnly {
		key[0] |= 0x80
	}
	if p.RefusesFor != "" {
		key[0] |= 0x40
	}
	key = binary.AppendVarint(binary.AppendVarint(key, int64(p.MinISR)), int64(p.Leader))
	for _, ids := range [...][]kafka.BrokerID{p.Replicas, p.ISR, p.ELR} {
		key = binary.AppendVarint(key, int64(len(ids)))
		for _, id := range ids {
			key = binary.AppendVarint(key, int64(id))
		}
	}
	a.key = key
	s := a.cache[string(key)]
	if s == nil {
		s = a.assessPartition(p, how)
		a.cache[string(key)] = s
	}
	return s
}

func (a *assessment) assessPartition(p Partition, how ackMode) *partitionRisk {
	s := &partitionRisk{least: Margin{ToLoss: math.MaxInt, ToStop: math.MaxInt}}
	if p.MinISR < 1 || len(p.Replicas) == 0 {
		s.unknown = []string{"its min.insync.replicas or its replicas are not known"}
		return s
	}
	s.loses, s.stops, s.weaknesses = losses(p, how), []Failure{a.members.tooFewInSync(p)}, a.weaknesses(p)
	if linked := a.withBrokenLinks(s.stops[0], p.MinISR); !linked.equals(s.stops[0]) {
		s.stops[0] = linked
		if linked.Count <= 1 {
			s.weaknesses = append(s.weaknesses,
				weakness{cause: finding.BrokenLink, exposures: exposures(linked, finding.CanStop, a.domains)})
		}
	}
	if p.RefusesFor != "" {
		s.stops[0] = alreadyStopped()
		s.weaknesses = append(s.weaknesses, weakness{cause: finding.UnreadRecords})
	}
	if needsController(p) && a.majority != nil {
		s.stops = append(s.stops, *a.majority)
	}
	for _, f := range s.stops {
		s.least.ToStop = min(s.least.ToStop, f.Count)
	}
	if len(s.loses) == 0 {
		s.unknown = append(s.unknown, "no replica of a partition is known to have every acknowledged record")
	} else { // Count only running brokers, because the disk of a broker that is down may already be lost.
		s.least.ToLoss = max(1, len(a.members.running(s.loses[0].Of)))
	}
	for _, id := range sorted(p.Replicas) {
		if m := a.members[id]; m.Unreliable != "" && !m.Down {
			s.unknown = append(s.unknown, fmt.Sprintf("broker %d cannot be counted on: %s", id, m.Unreliable))
		}
	}
	return s
}

// topic assesses one topic. It also returns the topic's Margin before the adjustment for missing information.
func (a *assessment) topic(t *Topic) (r TopicReport, least Margin) {
	how, unknown := ackModeOf(t)
	r = TopicReport{Name: t.Name, Unknown: slices.Concat(t.Unknown, unknown)}
	loses, stops := failureSet{list: []Failure{}}, failureSet{list: []Failure{}}
	least = Margin{ToLoss: math.MaxInt, ToStop: math.MaxInt}
	var found []weakPartitions
	for _, p := range t.Partitions {
		s := a.riskOf(p, how)
		loses.add(s.loses, p.Index)
		stops.add(s.stops, p.Index)
		least.ToLoss, least.ToStop = min(least.ToLoss, s.least.ToLoss), min(least.ToStop, s.least.ToStop)
		found = addWeaknesses(found, s.weaknesses, p)
		for _, text := range s.unknown {
			if !slices.Contains(r.Unknown, text) {
				r.Unknown = append(r.Unknown, text)
			}
		}
	}
	r.Loses, r.Stops = loses.list, stops.list
	if len(t.Partitions) == 0 && len(r.Unknown) == 0 {
		r.Unknown = []string{"its partitions are not known"}
	}
	for _, f := range found {
		r.Findings = append(r.Findings, a.finding(t, f))
	}
	warnings, advice := splitAdvice(retentionFindings(t))
	r.Findings = slices.Concat(r.Findings, settingFindings(t, how), producerFindings(t), warnings,
		shareGroupFindings(t), t.MirrorFindings, a.clusterFindings, a.members.tempDirFindings(t))
	if slices.ContainsFunc(t.Partitions, needsController) {
		r.Findings = append(r.Findings, a.voterFindings...)
	}
	if t.IsTiered {
		r.Findings = append(r.Findings, a.tierFindings...)
	}
	r.Findings = append(r.Findings, a.floorFindings(t)...)
	ofProducers, adviceToProducers := splitAdvice(t.ProducerFindings)
	r.Findings, r.Advice = append(r.Findings, ofProducers...), slices.Concat(advice, shareGroupAdvice(t), adviceToProducers)
	finding.Sort(r.Findings)
	slices.SortStableFunc(r.Loses, mildestFirst)
	slices.SortStableFunc(r.Stops, mildestFirst)
	r.Level, r.Margin = levelOf(r.Findings, r.Unknown), least.WithUncertainty(len(r.Unknown)+len(a.unknown) > 0)
	return r, least
}

// splitAdvice separates the findings with the severity Passing from the others.
func splitAdvice(all []finding.Finding) (warnings, advice []finding.Finding) {
	for _, f := range all {
		if f.Severity == finding.Passing {
			advice = append(advice, f)
		} else {
			warnings = append(warnings, f)
		}
	}
	return warnings, advice
}

// forMirror replaces the advice and removes the commands of retention findings if the topic is a mirror, because a
// mirror rejects those commands.
func forMirror(t *Topic, found []finding.Finding) []finding.Finding {
	for i := range found {
		if f := &found[i]; t.IsMirror && f.Kind == finding.NearRetention {
			f.Fix, f.Commands = "get the group's consumers going, or keep the records for longer at the mirror's source", nil
		}
	}
	return found
}

// mildestFirst orders failures that can happen immediately before those that first require replicas to fall out of
// sync, and then by the number of brokers.
func mildestFirst(f, g Failure) int {
	switch {
	case f.Later == g.Later:
		return cmp.Compare(f.Count, g.Count)
	case f.Later:
		return 1
	}
	return -1
}

// failureSet collects the distinct failures of a topic.
type failureSet struct {
	list []Failure
	// index maps Failure.key to a position in `list`. It omits the first failuresSearched entries, which are
	// searched linearly.
	index map[string]int
}

const failuresSearched = 16

// add merges the failures of one partition into the set.
func (all *failureSet) add(more []Failure, partition kafka.PartitionIndex) {
	for _, f := range more {
		at := all.findOrAdd(f)
		if known := all.list[at].Partitions; len(known) == 0 || known[len(known)-1] != partition {
			all.list[at].Partitions = append(known, partition)
		}
	}
}

// findOrAdd returns the index of `f` in the list, appending it first if it is missing.
func (all *failureSet) findOrAdd(f Failure) int {
	if at := slices.IndexFunc(all.list[:min(len(all.list), failuresSearched)], f.equals); at >= 0 {
		return at
	}
	if len(all.list) >= failuresSearched {
		key := f.key()
		if at, known := all.index[key]; known {
			return at
		}
		if all.index == nil {
			all.index = map[string]int{}
		}
		all.index[key] = len(all.list)
	}
	all.list = append(all.list, f)
	return len(all.list) - 1
}
