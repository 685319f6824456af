package sim

import (
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/controller/mutant"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/cleaner"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
)

// plant is a fault built into the brokers: the checkers must find it.
type plant struct {
	text  string
	seeds int // within so many seeds, from the one on that is named
	from  uint64
	shows string // is part of the finding, where another one would prove nothing
	// faults are the kinds that bring it out, where the seed's own choice seldom does.
	faults []string
	// with, in the place of faults, are features that its worlds have beside those that the seed draws.
	with []string
	// shape, when set, makes a world in which it can come out.
	shape func(*plan)
	// What the broker does wrong.
	ackBeforeSync, believeProposal, believeAnswer, cutAtHighWatermark bool
	ignoreFences, voteInLog, oneWord, forgetCached                    bool
	serveKnown, neverForgive                                          bool
	takeLateAnswer, ackByOffset, forgetChange                         bool
	ownFile, unconfirmed, ownClock, ackTrimAlone, takeCopy, keepVote  bool
	markEarly, markAny, ackMarkerEarly                                bool
	verifyOnce, joinAny, stableEarly, dirByName                       bool
	ignoreHang, healthOfBrokers, neverStuck                           bool
	ackCommitEarly, freeUnrevoked, keepLeftovers, keepSegments        bool
	partition                                                         partition.Faults
	cleaner                                                           cleaner.Faults
	isr                                                               isr.Mutant
	decide                                                            quorum.Decider
}

// Plants lists the names of planted faults, in order.
func Plants() (names []string) {
	for name := range plants {
		if name != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// PlantText says what a planted fault is.
func PlantText(name string) string { return plants[name].text }

// PlantSeeds is within how many seeds the planted fault is found.
func PlantSeeds(name string) int { return plants[name].seeds }

// PlantFrom is the seed from which PlantSeeds counts: one in which the fault came
// out last, so that tests are short.
func PlantFrom(name string) uint64 { return plants[name].from }

// PlantShows is what the finding has to say; empty: anything.
func PlantShows(name string) string { return plants[name].shows }

var plants = map[string]plant{
	"": {},
	"ack-before-sync": {text: "bytes are reported as durable before they are synced",
		seeds: 30, from: 4, ackBeforeSync: true},
	"believe-proposal": {text: "a leader takes the ISR that it proposes for the one in force",
		seeds: 100, from: 17, believeProposal: true},
	"believe-answer": {text: "a leader acts on the answer to its proposal, however late, and not on the metadata",
		seeds: 400, from: 659, faults: []string{"pause", "delay"}, believeAnswer: true,
		shape: func(p *plan) { p.faultMin, p.faultMax = 100*time.Millisecond, 300*time.Millisecond }},
	"cut-at-high-watermark": {text: "a replica cuts its log at its high watermark when it starts",
		seeds: 100, from: 4, cutAtHighWatermark: true},
	"report-unsynced": {text: "a follower reports what it has fetched as durable",
		seeds: 50, from: 1, partition: partition.Faults{ReportUnsynced: true}},
	"report-unmatched": {text: "a follower reports what it has not matched in this epoch",
		seeds: 200, from: 289, faults: []string{"leader cut off", "delay", "loss"}, partition: partition.Faults{ReportUnmatched: true}},
	"take-late-answer": {text: "a follower takes the answer of an earlier leader for one of this",
		seeds: 200, from: 70, takeLateAnswer: true},
	"ack-by-offset": {text: "an acknowledgement is keyed by its offset only",
		seeds: 400, from: 137, ackByOffset: true},
	"ack-early": {text: "a batch is acknowledged when the leader alone has it",
		seeds: 5, partition: partition.Faults{AckEarly: true}},
	"forget-producers": {text: "the producers are not known again after a start",
		seeds: 50, from: 3, partition: partition.Faults{ForgetProducers: true}},
	"ignore-expansion": {text: "the high watermark does not wait for a replica that is proposed for the ISR",
		seeds: 400, from: 6, isr: isr.IgnoreExpansion},
	"count-union": {text: "min ISR is counted on the committed and the proposed ISR together",
		seeds: 400, from: 42, isr: isr.CountUnion},
	"one-follower": {text: "an acknowledgement waits for the leader and one follower of a larger ISR",
		seeds: 400, from: 1, isr: isr.OneFollower},
	"join-by-fetch": {text: "a joiner is admitted by its fetch end",
		seeds: 400, from: 6, isr: isr.JoinByFetch},
	"recover-min-isr": {text: "a recovery election counts on the min ISR of now",
		seeds: 400, from: 141, shape: forRecovery(3, 1), faults: []string{"kill", "min ISR", "power cut of the in-sync"},
		decide: mutant.CurrentMinISR},
	"count-wiped": {text: "a recovery election counts a wiped replica",
		seeds: 400, from: 3, shape: longAway(forRecovery(2, 2)), faults: []string{"wiped disk in the dark"}, decide: mutant.CountWiped},
	"count-learner": {text: "a wiped replica that is back as a learner counts as what it was",
		seeds: 400, from: 1, shape: forRecovery(2, 2), faults: []string{"wiped disk in the dark"}, decide: mutant.CountLearners},
	"always-clean": {text: "the clean mark is written after a partial load",
		seeds: 400, from: 5, shape: func(p *plan) { p.pageCache = true }, faults: []string{"min ISR", "power cut"},
		decide: mutant.AlwaysClean},
	"any-incarnation": {text: "a replica joins by the progress of an earlier incarnation",
		seeds: 400, from: 12, shape: func(p *plan) { p.pageCache = true }, faults: []string{"power cut of a joiner", "power cut"},
		decide: mutant.AnyIncarnation},
	"forget-cached": {text: "a broker forgets that a topic was in page-cache mode when it died",
		seeds: 400, from: 716, shape: func(p *plan) { p.pageCache = true },
		faults: []string{"min ISR", "power cut", "pause", durabilityChange}, forgetCached: true},
	"complete-early": {text: "a reassignment is complete before the whole target is in the ISR",
		seeds: 400, from: 4, shape: forRecovery(2, 2), faults: []string{"kill", "reassignment", "power cut of the in-sync"},
		decide: mutant.CompleteEarly},
	"ignore-fences": {text: "the journal's replay knows no fences",
		seeds: 400, from: 603, faults: []string{"leader cut off", "power cut"}, ignoreFences: true},
	"vote-in-log": {text: "a vote is kept in the log of the metadata, and goes with a suffix that is cut",
		seeds: 400, from: 1192, faults: []string{"cut", "kill", "one-way cut", "reassignment"}, voteInLog: true},
	"one-word": {text: "one broker's word is taken as proof of another one's death",
		seeds: 400, faults: []string{"refused connection"}, oneWord: true},
	"serve-known": {text: "records that are known to be altered go on being served",
		seeds: 30, from: 4, faults: []string{"bit rot"}, serveKnown: true},
	"forget-change": {text: "the session of a follower does not hear of every change",
		seeds: 20, from: 9, forgetChange: true},
	"never-forgive": {text: "who was taken for dead is not believed when it answers",
		seeds: 20, from: 1, faults: []string{shortCut}, neverForgive: true},
	"own-horizon": {text: "a tombstone goes when its time is over, and nobody asks who has it",
		seeds: 100, from: 2, faults: awayFromTombstones, cleaner: cleaner.Faults{OwnHorizon: true},
		partition: partition.Faults{ForgetReaped: true}},
	"forget-reaped": {text: "a replica that has missed tombstones goes on",
		seeds: 100, from: 9, faults: awayFromTombstones, partition: partition.Faults{ForgetReaped: true}},
	"inherit-nothing": {text: "a replica forgets that its leader had removed tombstones",
		seeds: 100, from: 5, faults: awayFromTombstones, partition: partition.Faults{InheritNothing: true}},
	"receipt-from-map": {text: "the receipt of a round sees the keys as the round does",
		seeds: 10, faults: []string{compacting}, cleaner: cleaner.Faults{Collide: true, ReceiptFromMap: true}},
	"forget-batches": {text: "compaction removes batches that their producer may send again",
		seeds: 100, faults: []string{compacting}, shape: func(p *plan) { p.batchRecords, p.producers = 1, 5 },
		cleaner: cleaner.Faults{ForgetBatches: true}},
	"own-file": {text: "each broker deletes by its own file",
		seeds: 100, from: 5, faults: []string{operating, "kill"}, ownFile: true},
	"unconfirmed": {text: "retention deletes by the settings that its broker has, however old",
		seeds: 400, from: 118, faults: []string{operating, "pause", "leader cut off"}, shape: only(newSetting), unconfirmed: true},
	"own-clock": {text: "retention goes by the clock of its own machine",
		seeds: 100, from: 19, faults: []string{operating, "kill"}, shape: only(wrongClock), ownClock: true},
	"ack-trim-alone": {text: "a trim is acknowledged when the leader alone has it",
		seeds: 100, from: 3, faults: []string{operating, "kill", "cut"}, shape: only(trimming), ackTrimAlone: true},
	"take-copy": {text: "a copy of a directory registers in the place of its running broker",
		seeds: 1, faults: []string{operating}, shape: only(trimming), takeCopy: true},
	"keep-vote": {text: "a removed broker keeps its vote, and health does not mind",
		seeds: 20, from: 1, faults: []string{operating}, shape: func(p *plan) { p.nodes, p.actions = 4, []string{trimming} },
		keepVote: true},
	"mark-early": {text: "markers leave before the coordinator's decision is committed",
		seeds: 200, from: 13, faults: []string{transacting, "power cut"}, markEarly: true},
	"mark-any": {text: "a marker ends whichever transaction of its epoch is open",
		seeds: 200, from: 36, faults: []string{transacting}, markAny: true},
	"ack-marker-early": {text: "a marker counts before it is committed",
		seeds: 200, from: 24, faults: []string{transacting, "leader cut off"}, ackMarkerEarly: true},
	"verify-once": {text: "a verification still counts after the marker of its transaction",
		seeds: 200, from: 23, faults: []string{transacting, "delay"}, verifyOnce: true},
	"join-any": {text: "a batch joins whichever transaction its producer has open",
		seeds: 200, from: 2, faults: []string{transacting}, joinAny: true},
	"stable-early": {text: "the last stable offset moves behind a marker that is not committed",
		seeds: 200, from: 1, faults: []string{transacting, "slow disk"}, stableEarly: true},
	"ack-commit-early": {text: "a group's commit is acknowledged when its coordinator alone has it", shows: "COMMIT LOST",
		seeds: 100, with: []string{classicGroup, consumerGroup, "power cut", "cut", "slow disk"}, ackCommitEarly: true},
	"free-unrevoked": {text: "a partition is given to a member before its owner has given it up", shows: "TWO OWNERS",
		seeds: 50, with: []string{consumerGroup}, freeUnrevoked: true},
	"raise-lowers": {text: "a higher limit in one file lowers a stored default that keeps more", shows: "GONE",
		seeds: 60, with: []string{operating, inRacks}, shape: func(p *plan) { p.keeper = 1 }, decide: lowerOnAnyChange},
	"keep-segments": {text: "a follower keeps the segments below its log start", shows: "KEPT",
		seeds: 30, with: []string{operating}, keepSegments: true},
	"keep-leftovers": {text: "a broker keeps the replicas that were moved away while it was down", shows: "KEPT",
		seeds: 60, with: []string{growing, "kill"}, keepLeftovers: true},
	"dir-by-name": {text: "a topic's directories go by its name, which a deleted topic has had too",
		seeds: 100, faults: []string{undeleted, "kill"}, dirByName: true},
	"forget-deleted": {text: "the controller does not tell a deleted topic of a new disk",
		seeds: 400, from: 13, faults: []string{growing, undeleted, "wiped disk in the dark"}, decide: forgetDeleted},
	"ignore-hang": {text: "a broker whose disk hangs keeps its roles", shows: "STALLED: the write",
		seeds: 20, from: 3, faults: []string{progressing}, shape: trial(3, longHang), ignoreHang: true},
	"hide-hang": {text: "health takes brokers that answer for sound, though all disks hang", shows: "and health is 0",
		seeds: 20, from: 10, faults: []string{progressing}, shape: trial(3, allHang), ignoreHang: true, healthOfBrokers: true},
	"await-whole-target": {text: "a move waits for a replica that stays on a full disk", shows: "does not rescue",
		seeds: 20, from: 3, faults: []string{progressing}, shape: trial(4, fullCluster), decide: awaitWholeTarget},
	"never-stuck": {text: "a move that stands still is not listed", shows: "not listed as stuck",
		seeds: 5, faults: []string{progressing}, shape: trial(4, deadTarget), neverStuck: true},
	"resend-unverified": {text: "a leader does not verify what a follower asks for again", shows: "STALLED: the move",
		seeds: 20, faults: []string{progressing}, shape: trial(4, corruptLeader), partition: partition.Faults{ResendsUnverified: true}},
	"spend-reserve": {text: "full followers copy plain records until no marker has room", shows: "STALLED: the end of",
		seeds: 40, from: 10, faults: []string{progressing, transacting}, shape: trial(3, fullDisks), partition: partition.Faults{CopiesSpendReserve: true}},
	"demote-below-min-isr": {text: "a demoted replica is left out of the ISR although it is needed", shows: "goes below min ISR",
		seeds: 20, faults: []string{progressing}, shape: trial(3, markAndDeath), isr: isr.SpareAlways},
	"elect-first": {text: "the controller elects the first live replica of the list",
		seeds: 100, from: 93, decide: electFirst},
}

var awayFromTombstones = []string{compacting, "kill", "cut", "controlled shutdown"}

// only leaves the operator one action.
func only(action string) func(*plan) { return func(p *plan) { p.actions = []string{action} } }

// trial leaves a world one trial.
func trial(nodes int, kind string) func(*plan) {
	return func(p *plan) { p.nodes, p.trials = nodes, []string{kind} }
}

// forRecovery makes worlds in which those who have everything are often away while
// others and the quorum are there.
func forRecovery(replication, minISR int) func(*plan) {
	return func(p *plan) {
		p.nodes, p.replication, p.minISR, p.proofs, p.downMax = 5, replication, minISR, true, 4*time.Second
		p.faultMin, p.faultMax = 200*time.Millisecond, 600*time.Millisecond
	}
}

// longAway has brokers stay away for longer than a new disk waits for the memory of others.
func longAway(shape func(*plan)) func(*plan) {
	return func(p *plan) {
		shape(p)
		p.downMax = 10 * time.Second
	}
}

// electFirst decides, and where a leader is elected, puts the first live replica in
// its place.
func electFirst(image *meta.Image, in controller.Inputs, command controller.Command) ([]meta.Record, controller.Reply, error) {
	records, reply, err := controller.Decide(image, in, command)
	out := slices.Clone(records)
	brokers := map[kafka.BrokerID]*meta.Broker{}
	for _, b := range image.Brokers() {
		brokers[b.ID] = b
	}
	for i, r := range out {
		switch r := r.(type) {
		case *meta.Broker:
			brokers[r.ID] = r
		case *meta.PartitionChange:
			if r.Fields&meta.SetLeader == 0 {
				continue
			}
			old, ok := image.Partition(kafka.TopicIDPartition{TopicID: r.TopicID, Partition: r.Index})
			if !ok {
				continue
			}
			out[i] = firstLive(old, r, brokers)
		}
	}
	return out, reply, err
}

func firstLive(old meta.Partition, r *meta.PartitionChange, brokers map[kafka.BrokerID]*meta.Broker) *meta.PartitionChange {
	next := *r
	isr, elr := old.ISR, old.ELR
	if r.Fields&meta.SetISR != 0 {
		isr = r.ISR
	}
	if r.Fields&meta.SetELR != 0 {
		elr = r.ELR
	}
	for _, id := range old.Replicas {
		if !brokers[id].IsLive() {
			continue
		}
		next.Leader = id
		next.Fields |= meta.SetISR | meta.SetELR
		next.ISR = slices.Clone(isr)
		if !slices.Contains(isr, id) {
			next.ISR = append(next.ISR, id)
		}
		next.ELR = slices.DeleteFunc(slices.Clone(elr), func(x kafka.BrokerID) bool { return x == id })
		break
	}
	return &next
}
