package risk

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// enoughReplicas is the smallest replication factor at which two replicas still have every record while one is
// down.
const enoughReplicas = 3

// awaitHealth is the CLI command that waits until every replica is in sync and every voter is up.
var awaitHealth = shell.Holdfast("cluster health").With("--wait", "10m").String()

// weakness is a reason why a single failure would lose records of a partition or stop its writes.
type weakness struct {
	cause *finding.Kind
	// exposures lists the single failures that would do harm. It is empty if writes are already stopped.
	exposures []exposure
	// target is a replica assignment without this weakness. It is nil if there is none, or if a reassignment would
	// not help.
	target []kafka.BrokerID
}

// exposuresOf returns the single failures that would lose records of the partition or stop its writes, assuming
// default durability and acks settings. Other settings get their own findings.
func (a *assessment) exposuresOf(p Partition, among members) (list []exposure) {
	for _, f := range losses(p, defaultAckMode) {
		list = append(list, exposures(f, finding.CanLose, a.domains)...)
	}
	return append(list, exposures(among.tooFewInSync(p), finding.CanStop, a.domains)...)
}

// exposuresWhenHealthy returns the single failures that would harm a partition with these replicas even if all of
// them were running and in sync.
func (a *assessment) exposuresWhenHealthy(replicas []kafka.BrokerID, minISR int) []exposure {
	all := members{}
	for _, id := range replicas {
		all[id] = Member{ID: id}
	}
	return a.exposuresOf(Partition{Leader: replicas[0], Replicas: replicas, ISR: replicas, MinISR: minISR}, all)
}

func (a *assessment) weaknesses(p Partition) (list []weakness) {
	lasting := a.exposuresWhenHealthy(p.Replicas, p.MinISR)
	for _, e := range lasting {
		cause := e.cause
		switch {
		case cause != nil:
		case len(p.Replicas) < enoughReplicas:
			cause = finding.FewReplicas
		case e.level == finding.CanLose:
			cause = finding.LowMinISR
		default:
			cause = finding.HighMinISR
		}
		at := slices.IndexFunc(list, func(f weakness) bool { return f.cause == cause })
		if at < 0 {
			at, list = len(list), append(list, weakness{cause: cause, target: a.target(p, cause)})
		}
		list[at].exposures = append(list[at].exposures, e)
	}
	passing := slices.DeleteFunc(a.exposuresOf(p, a.members), func(e exposure) bool { return slices.Contains(lasting, e) })
	switch {
	case a.members.tooFewInSync(p).Count == 0:
		list = append(list, weakness{cause: finding.OutOfSync})
		if slices.ContainsFunc(passing, func(e exposure) bool { return e.level == finding.CanLose }) {
			list = append(list, weakness{cause: finding.OutOfSync, exposures: passing})
		}
	case len(passing) > 0:
		list = append(list, weakness{cause: finding.OutOfSync, exposures: passing})
	}
	return list
}

// weakPartitions groups the partitions of a topic that have the same kind of weakness.
type weakPartitions struct {
	cause      *finding.Kind
	stopped    bool
	exposures  []exposure
	partitions []Partition
	targets    [][]kafka.BrokerID // targets holds the suggested replica assignment for each entry of `partitions`.
}

func addWeaknesses(list []weakPartitions, more []weakness, p Partition) []weakPartitions {
	for _, f := range more {
		stopped := len(f.exposures) == 0
		at := slices.IndexFunc(list, func(x weakPartitions) bool { return x.cause == f.cause && x.stopped == stopped })
		if at < 0 {
			at, list = len(list), append(list, weakPartitions{cause: f.cause, stopped: stopped})
		}
		x := &list[at]
		x.partitions, x.targets = append(x.partitions, p), append(x.targets, f.target)
		for _, e := range f.exposures {
			if !slices.Contains(x.exposures, e) {
				x.exposures = append(x.exposures, e)
			}
		}
	}
	return list
}

// finding turns a weakness of some partitions into a Finding with explanation, advice and commands.
func (a *assessment) finding(t *Topic, x weakPartitions) finding.Finding {
	f := x.cause.With(finding.Finding{Severity: finding.Stopped, Text: "writes are stopped"})
	if !x.stopped {
		f = x.cause.With(describeWorst(x.exposures))
	}
	if len(x.partitions) < len(t.Partitions) {
		for _, p := range x.partitions {
			f.Partitions = append(f.Partitions, p.Index)
		}
	}
	first := slices.MinFunc(x.partitions, func(p, q Partition) int { return len(p.Replicas) - len(q.Replicas) })
	factor := len(first.Replicas)
	switch x.cause {
	case finding.FewReplicas:
		f.Why = "each record has only " + units.Plural(factor, "copy")
		if factor > 1 {
			f.Why += fmt.Sprintf(", and min.insync.replicas is %d", first.MinISR)
		}
		f.Fix, f.Commands = a.addReplicasFix(t, x)
	case finding.LowMinISR:
		f.Why = "with min.insync.replicas=1 the last replica in sync acknowledges alone"
		f.Commands = []string{setMinISR(t.Name, factor)}
	case finding.HighMinISR:
		f.Why = fmt.Sprintf("min.insync.replicas is %d, and the topic has only %s", first.MinISR, units.Plural(factor, "replica"))
		f.Commands = []string{setMinISR(t.Name, factor)}
		if a.floor.MinISR > Majority(factor) { // The floor would refuse that min ISR.
			f.Commands = []string{shell.Holdfast("topic alter", t.Name).With("-r", first.MinISR+1).String()}
		}
	case finding.BrokenLink:
		f.Why, f.Fix = a.explainBrokenLink(first.Replicas)
		f.Commands = []string{awaitHealth}
	case finding.OutOfSync:
		f.Why, f.Fix, f.Commands = a.outOfSyncFix(x.partitions)
	case finding.UnreadRecords:
		f.Why = policy.NearlyFullText(first.FullDisks) + ", and the topic keeps its records for " + first.RefusesFor
		f.Fix = "free disk space; `holdfast cluster health` says whether it is enough to let the group read"
	default:
		f.Why = fmt.Sprintf("several of the %d replicas share a %s, and min.insync.replicas is %d", factor, domainNoun(x.cause),
			first.MinISR)
		f.Commands = reassignCommands(t.Name, x)
		switch {
		case f.Commands != nil:
		case f.Severity == finding.CanLose && !slices.ContainsFunc(x.partitions, a.losesWithMajority):
			f.Fix = "let a majority of the replicas acknowledge: if you have lowered the cluster's min.insync.replicas, remove that setting"
			f.Commands = []string{setMinISR(t.Name, factor)}
		default:
			f.Fix = a.spreadAdvice(x) + "; the doctor then names the replicas to reassign"
		}
	}
	return f
}

// losesWithMajority reports whether one failure could lose records even if a majority of the replicas had to be in sync.
func (a *assessment) losesWithMajority(p Partition) bool {
	return slices.ContainsFunc(a.exposuresWhenHealthy(p.Replicas, Majority(len(p.Replicas))),
		func(e exposure) bool { return e.level == finding.CanLose })
}

func alterCommand(topic, key string, value any) string {
	return shell.Holdfast("topic alter", topic).With("--set", fmt.Sprint(key, "=", value)).String()
}

func setMinISR(topic string, factor int) string {
	return alterCommand(topic, "min.insync.replicas", Majority(factor))
}

// addReplicasFix returns the advice and the commands that fix a replication factor that is too low.
func (a *assessment) addReplicasFix(t *Topic, x weakPartitions) (advice string, commands []string) {
	// The short `topic alter` command gives every partition three replicas. It is rack-aware, but ignores shared
	// hosts.
	commands = []string{shell.Holdfast("topic alter", t.Name).With("-r", enoughReplicas).String()}
	sharesHosts := slices.ContainsFunc(a.domains, func(p failureDomain) bool { return p.cause == finding.SameHost })
	if exact := reassignCommands(t.Name, x); exact != nil && (sharesHosts || len(x.partitions) < len(t.Partitions)) {
		commands = exact
	}
	if lacking := enoughReplicas - len(a.members.where(holdsPartitions)); lacking > 0 {
		var steps []string
		down := a.members.where(isDownBroker)
		if len(down) > 0 {
			_, restart := a.members.whyDown(down)
			steps = append(steps, restart)
		}
		if lacking > len(down) {
			steps = append(steps, "start "+units.PluralAs(lacking-len(down), "more broker on another host", "more brokers on other hosts"))
		}
		advice = strings.Join(steps, ", and ")
	}
	if p := x.partitions[0]; p.MinISR == 1 && (t.MinISRSet || len(p.Replicas) > 1) {
		commands = append(commands, awaitHealth, setMinISR(t.Name, enoughReplicas))
	}
	return advice, commands
}

// outOfSyncFix returns an explanation of which replicas of the partitions are down, behind or diverged, and the advice
// and the commands that bring them back. While one has diverged, nothing says to wait, because that wait would not end.
func (a *assessment) outOfSyncFix(partitions []Partition) (why, advice string, commands []string) {
	var down, behind, diverged []kafka.BrokerID
	for _, p := range partitions {
		for _, id := range p.Replicas {
			switch {
			case !a.members.stores(id):
				down = append(down, id)
			case slices.Contains(p.Diverged, id):
				diverged = append(diverged, id)
			case !slices.Contains(p.ISR, id):
				behind = append(behind, id)
			}
		}
	}
	down, behind = sorted(down), sorted(behind)
	lacksLeader := slices.ContainsFunc(partitions, func(p Partition) bool { return p.Leader == kafka.NoBroker })
	commands = []string{shell.Holdfast("cluster health").String()}
	if len(diverged) == 0 {
		why, advice = a.explainOutOfSync(partitions, down, behind)
	} else {
		why, advice = ExplainDiverged(diverged)
		if len(behind) > 0 {
			why = brokersAre(behind, "not in sync") + "; " + why
		}
		if len(down) > 0 {
			whyDown, restart := a.members.whyDown(down)
			why, advice = whyDown+"; "+why, restart+"; "+advice
		}
	}
	const seeElection = "see what the election waits for"
	switch {
	case lacksLeader && len(down)+len(diverged) == 0:
		why, advice = "there is no leader, although the brokers of all replicas run", seeElection
	case lacksLeader:
		advice += "; " + seeElection
	case len(diverged) == 0:
		commands = []string{awaitHealth}
	}
	return why, advice, commands
}

// explainOutOfSync returns an explanation of why the brokers `down` and `behind` are missing from the partitions' ISRs,
// and advice on what to do.
func (a *assessment) explainOutOfSync(partitions []Partition, down, behind []kafka.BrokerID) (why, advice string) {
	switch {
	case len(down) > 0 && len(behind) > 0:
		why, advice = a.members.whyDown(down)
		return why + ", and " + brokersAre(behind, "not in sync"), advice
	case len(down) > 0:
		return a.members.whyDown(down)
	case len(behind) > 0 && len(a.broken.Among(a.members.running(partitions[0].Replicas))) > 0:
		why, advice = a.explainBrokenLink(partitions[0].Replicas)
		return brokersAre(behind, "not in sync") + ", and " + why, advice
	case len(behind) > 0:
		return a.members.whyBehind(behind)
	}
	return "there is no leader, or min.insync.replicas is above the number of replicas", "`holdfast cluster health` says which"
}

// tempDirFindings returns a finding if some partition of the topic has all its complete replicas in temporary data
// directories.
func (m members) tempDirFindings(t *Topic) []finding.Finding {
	lasts := func(id kafka.BrokerID) bool { return !m[id].Temporary }
	isExposed := func(p Partition) bool {
		return len(p.ISR) > 0 && !slices.ContainsFunc(p.ISR, lasts) && !slices.ContainsFunc(p.ELR, lasts)
	}
	if !slices.ContainsFunc(t.Partitions, isExposed) {
		return nil
	}
	const event = "the machines boot together"
	return []finding.Finding{
		finding.TemporaryDirs.With(finding.Finding{Text: "acknowledged records can be lost if " + event, LostIf: event,
			Why: "log.dirs is a temporary directory, in memory or without a volume on " +
				brokers(m.where(func(x Member) bool { return x.Temporary }), "and"),
			Fix: "one broker at a time: stop it, move its whole data directory to a place that lasts, set log.dirs, and start it"})}
}

// singleDomainFinding returns the finding for a host or rack that contains the whole cluster.
func singleDomainFinding(p failureDomain) finding.Finding {
	f := describeWorst([]exposure{{level: finding.CanLose, cause: p.cause, name: p.name}})
	f.Subject = p.name
	f.Why = fmt.Sprintf("all %d brokers share this %s", len(p.members), domainNoun(p.cause))
	f.Fix = fmt.Sprintf("for records that matter, spread the brokers over three %ss", domainNoun(p.cause))
	return p.cause.With(f)
}
