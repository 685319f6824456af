package risk

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/units"
)

// Levels returns the severities that the verdict on a topic or a cluster can have, from the best to the worst.
func Levels() []finding.Severity {
	return []finding.Severity{finding.Safe, finding.Unknown, finding.Warning, finding.CanStop, finding.Stopped, finding.CanLose}
}

// NotKnown is the value of a Margin field that could not be determined.
const NotKnown = -1

// Margin holds the smallest numbers of brokers that must fail simultaneously to lose a record or to stop writes.
// Brokers that share a host or a rack are counted individually.
type Margin struct {
	ToLoss int `json:"failures_to_loss"` // ToLoss is the number of failures that can lose an acknowledged record.
	// ToStop is the number of failures that can stop writes, or 0 if writes are already stopped.
	ToStop int `json:"failures_to_stop"`

	noTopic bool
}

// LossText describes in a sentence how many broker failures the acknowledged records survive.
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

// StopText describes in a sentence how many brokers can fail without stopping writes.
func (m Margin) StopText() string {
	switch m.ToStop {
	case NotKnown:
		return "How many failures stop writes is not known"
	case 0:
		return "Some writes are stopped now"
	case 1:
		return "The failure of one broker can stop writes"
	}
	return "Writes go on if any " + units.PluralAs(m.ToStop-1, "broker stops", "brokers stop")
}

// TopicReport is the risk assessment of one topic.
type TopicReport struct {
	Name  string           `json:"topic"`
	Level finding.Severity `json:"level"`
	Margin
	// Loses lists the smallest failures that lose an acknowledged record. Stops lists the smallest failures that
	// stop writes with acks=all.
	Loses []Failure `json:"loses"`
	Stops []Failure `json:"stops"`
	// Findings is sorted worst first, and includes the cluster-wide findings that affect the topic.
	Findings Findings `json:"findings,omitempty"`
	Unknown  []string `json:"unknown,omitempty"`
	// Advice holds suggested improvements. They have the severity Passing, and do not affect the topic's level.
	Advice Findings `json:"advice,omitempty"`
}

// OneEvent returns the single event, such as "host a is lost", that gives the topic the level CanLose although the
// first entry of Loses needs several brokers to fail. The text can follow "if". It is empty if the topic has
// another level, or if the first entry of Loses is the reason.
func (t *TopicReport) OneEvent() string {
	if t.Level != finding.CanLose || len(t.Loses) > 0 && t.Loses[0].Count == 1 {
		return ""
	}
	return t.Findings[0].LostIf
}

// Report is the risk assessment of a cluster.
type Report struct {
	Level finding.Severity `json:"level"`
	Margin
	// Findings and Unknown concern the cluster as a whole, not a single topic.
	Findings Findings `json:"findings,omitempty"`
	Unknown  []string `json:"unknown,omitempty"`
	// Advice concerns no topic either, and does not affect Level.
	Advice Findings `json:"advice,omitempty"`
	// ThreeDisks is nil unless the caller sets it to the result of ChanceOfThree.
	ThreeDisks *Chance `json:"three_lost_disks,omitempty"`
	// Replacement is nil unless the caller sets it to the result of SlowestReplacement. It does not affect Level.
	Replacement *Replacement `json:"slowest_replacement,omitempty"`
	// NoEstimate says why Replacement could not be estimated.
	NoEstimate string        `json:"replacement_unknown,omitempty"`
	Assumed    []string      `json:"assumed"` // Assumed lists the assumptions that no broker can verify.
	Topics     []TopicReport `json:"topics"`  // Topics is in the same order as the topics in the input.
	// All is nil unless the caller sets it to the result of AllFindings.
	All []finding.Finding `json:"all_findings"`
}

// Topic returns the report of the named topic, or nil if there is none.
func (r *Report) Topic(name string) *TopicReport {
	if at := slices.IndexFunc(r.Topics, func(t TopicReport) bool { return t.Name == name }); at >= 0 {
		return &r.Topics[at]
	}
	return nil
}

// Count returns the number of topics that have the level `l`.
func (r *Report) Count(l finding.Severity) (count int) {
	for i := range r.Topics {
		if r.Topics[i].Level == l {
			count++
		}
	}
	return count
}

// SharedFinding is a finding with identical text in one or more topics. Its Commands and Partitions are those of
// the first occurrence.
type SharedFinding struct {
	finding.Finding
	Topics []string
	Fixes  [][]string // Fixes holds the finding's commands for each entry of Topics.
	// OfCluster is true for a cluster-wide finding, whose Commands fix it for all topics.
	OfCluster bool
}

// Summary returns each distinct finding once, with the topics that it affects, the worst first.
func (r *Report) Summary() []SharedFinding {
	return r.gather(r.Findings, func(t *TopicReport) []finding.Finding { return t.Findings })
}

// AllAdvice returns each distinct piece of advice once, with the topics that it applies to.
func (r *Report) AllAdvice() []SharedFinding {
	return r.gather(r.Advice, func(t *TopicReport) []finding.Finding { return t.Advice })
}

func (r *Report) gather(ofCluster []finding.Finding, of func(*TopicReport) []finding.Finding) (list []SharedFinding) {
	type text struct{ what, why, advice string }
	places := map[text]int{}
	placeOf := func(f finding.Finding) int {
		at, known := places[text{f.Text, f.Why, f.Fix}]
		if !known {
			at, list = len(list), append(list, SharedFinding{Finding: f})
			places[text{f.Text, f.Why, f.Fix}] = at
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
	slices.SortStableFunc(list, func(a, b SharedFinding) int { return cmp.Compare(b.Severity, a.Severity) })
	return list
}
