package risk

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// Level is how bad it is. The worst one counts.
type Level int

// The levels.
const (
	Safe    Level = iota
	Unknown       // something could not be found out
	Warning       // records can be missed, but none that the promise covers
	CanStop       // one failure stops writes
	Stopped       // writes are stopped now
	CanLose       // one failure can lose an acknowledged record
)

var levelNames = [...]string{"safe", "unknown", "warning", "can stop", "stopped", "can lose"}

// Levels are all of them, the best first.
func Levels() []Level { return []Level{Safe, Unknown, Warning, CanStop, Stopped, CanLose} }

// String is the level for people.
func (l Level) String() string { return levelNames[l] }

// MarshalText implements encoding.TextMarshaler.
func (l Level) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// Cause is the kind of a finding.
type Cause string

// The causes.
const (
	FewCopies       Cause = "few-copies"
	LowMinISR       Cause = "low-min-isr"
	HighMinISR      Cause = "high-min-isr"
	SameHost        Cause = "same-host"
	SameRack        Cause = "same-rack"
	OutOfSync       Cause = "out-of-sync"
	PageCache       Cause = "page-cache"
	TemporaryDirs   Cause = "temporary-directories"
	WeakAcks        Cause = "weak-acks"
	NoAcks          Cause = "no-acks"
	NoIdempotence   Cause = "no-idempotence"
	DroppedRecords  Cause = "dropped-records"
	NearRetention   Cause = "near-retention"
	BehindRetention Cause = "behind-retention"
	MissedRecords   Cause = "missed-records"
	NoDeadLetters   Cause = "no-dead-letters"
	LettersMissing  Cause = "dead-letters-missing"
	StuckQueue      Cause = "stuck-queue"
	LocksExpire     Cause = "locks-expire"
	NoPause         Cause = "no-pause"
	FewVoters       Cause = "few-voters"
	VotersTogether  Cause = "voters-together"
	VotersDown      Cause = "voters-down"
	BrokenLink      Cause = "broken-link"
	MirrorBehind    Cause = "mirror-behind"
	MirrorDiffers   Cause = "mirror-differs"
	LateWrites      Cause = "late-writes"
	HeldRetention   Cause = "held-retention"

	BackupBehind     Cause = "backup-behind"
	BackupSharesDisk Cause = "backup-shares-disk"
)

// Finding is one thing to fix.
type Finding struct {
	Level Level  `json:"level"`
	Cause Cause  `json:"cause"`
	What  string `json:"what"` // which failure has which effect
	Why   string `json:"why"`
	// Advice is what to do that no command does. It comes before the Commands.
	Advice   string   `json:"advice,omitempty"`
	Commands []string `json:"commands,omitempty"`
	// Partitions are those that it is about; none: the whole topic.
	Partitions []kafka.PartitionIndex `json:"partitions,omitempty"`

	isLocal bool // it says that the whole cluster runs on loopback
}

// NotKnown is a number of a Margin that could not be worked out.
const NotKnown = -1

// Margin is the fewest brokers that have to fail at one moment. Brokers that share a host or a rack count one each.
type Margin struct {
	ToLoss int `json:"failures_to_loss"` // to lose an acknowledged record
	ToStop int `json:"failures_to_stop"` // to stop writes; 0: they are stopped

	noTopic bool
}

// LossText is ToLoss as a sentence.
func (m Margin) LossText() string {
	switch {
	case m.noTopic:
		return "There is no topic yet, and so no record to lose"
	case m.ToLoss == NotKnown:
		return "How many failures lose a record is not known"
	case m.ToLoss == 1:
		return "The failure of one broker can lose an acknowledged record"
	case m.ToLoss == 2:
		return "No acknowledged record is lost if any 1 broker fails, disk included"
	}
	return fmt.Sprintf("No acknowledged record is lost if any %d brokers fail at once, disks included", m.ToLoss-1)
}

// StopText is ToStop as a sentence.
func (m Margin) StopText() string {
	switch m.ToStop {
	case NotKnown:
		return "How many failures stop writes is not known"
	case 0:
		return "Some writes are stopped now"
	case 1:
		return "The failure of one broker can stop writes"
	}
	return "Writes go on if any " + counted(m.ToStop-1, "broker stops", "brokers stop")
}

// TopicReport is the assessment of one topic.
type TopicReport struct {
	Name  string `json:"topic"`
	Level Level  `json:"level"`
	Margin
	// Loses are the smallest failures that lose an acknowledged record, Stops those that stop writes with acks=all.
	Loses []Failure `json:"loses"`
	Stops []Failure `json:"stops"`
	// Findings come worst first, and include those of the cluster that touch the topic.
	Findings []Finding `json:"findings,omitempty"`
	Unknown  []string  `json:"unknown,omitempty"`
	// Advice is what would be better. Its Level is Safe, and it counts for no verdict.
	Advice []Finding `json:"advice,omitempty"`
}

// OneEvent is what makes a topic CanLose although Loses begins with a failure of several brokers, such as "host a is
// lost". It can follow "if". It is empty where the topic is not CanLose, or the first of Loses is the reason.
func (t *TopicReport) OneEvent() string {
	if t.Level != CanLose || len(t.Loses) > 0 && t.Loses[0].Count == 1 {
		return ""
	}
	worst := t.Findings[0]
	if worst.Cause == PageCache {
		return ""
	}
	_, event, _ := strings.Cut(worst.What, " lost if ")
	return event
}

// Report is the assessment of a cluster.
type Report struct {
	Level Level `json:"level"`
	Margin
	// Findings and Unknown are of the cluster as a whole.
	Findings []Finding `json:"findings,omitempty"`
	Unknown  []string  `json:"unknown,omitempty"`
	// ThreeDisks is nil unless the caller has asked ChanceOfThree.
	ThreeDisks *Chance       `json:"three_lost_disks,omitempty"`
	Assumed    []string      `json:"assumed"` // what no broker can tell
	Topics     []TopicReport `json:"topics"`  // in the order in which they were given
}

// Topic is the report of one topic; nil if there is none.
func (r *Report) Topic(name string) *TopicReport {
	if at := slices.IndexFunc(r.Topics, func(t TopicReport) bool { return t.Name == name }); at >= 0 {
		return &r.Topics[at]
	}
	return nil
}

// Count is how many topics have the level.
func (r *Report) Count(l Level) (count int) {
	for i := range r.Topics {
		if r.Topics[i].Level == l {
			count++
		}
	}
	return count
}

// Shared is a finding that reads the same for some topics. Its Commands and Partitions are those of the first.
type Shared struct {
	Finding
	Topics []string
	Fixes  [][]string // the Commands for each of Topics
	// OfCluster: its Commands help all topics.
	OfCluster bool
}

// Summary has each finding once, the worst first.
func (r *Report) Summary() []Shared {
	return r.gather(r.Findings, func(t *TopicReport) []Finding { return t.Findings })
}

// AllAdvice has each piece of advice once.
func (r *Report) AllAdvice() []Shared {
	return r.gather(nil, func(t *TopicReport) []Finding { return t.Advice })
}

func (r *Report) gather(ofCluster []Finding, of func(*TopicReport) []Finding) (list []Shared) {
	type text struct{ what, why, advice string }
	places := map[text]int{}
	placeOf := func(f Finding) int {
		at, known := places[text{f.What, f.Why, f.Advice}]
		if !known {
			at, list = len(list), append(list, Shared{Finding: f})
			places[text{f.What, f.Why, f.Advice}] = at
		}
		return at
	}
	for _, f := range ofCluster {
		at := placeOf(f)
		list[at].OfCluster = true
	}
	for i := range r.Topics {
		for _, f := range of(&r.Topics[i]) {
			at := placeOf(f)
			list[at].Topics = append(list[at].Topics, r.Topics[i].Name)
			list[at].Fixes = append(list[at].Fixes, f.Commands)
		}
	}
	slices.SortStableFunc(list, func(a, b Shared) int { return cmp.Compare(b.Level, a.Level) })
	return list
}
