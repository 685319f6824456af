package healthcheck

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/protocol/kafka"
)

// Line is the message about one cause, with the messages about the partitions that the cause affects.
type Line struct {
	Text    string
	Effects []string
	// Remedy is set only for the first cause of ByCause, with which an operator should begin.
	Remedy string
}

// attribution records what ByCause needs to know about the messages.
type attribution struct {
	// outages maps each broker that cannot store records to the message that says why.
	outages map[kafka.BrokerID]string
	// blamed maps a problem of partitions to the brokers whose outages explain it. Partitions for which no outage
	// explains the problem add kafka.NoBroker.
	blamed map[string][]kafka.BrokerID
	// checks maps the message about a broker's check to the broker, and to the text that follows the broker's name.
	checks map[string]brokerCheck
}

type brokerCheck struct {
	broker kafka.BrokerID
	text   string
}

// addOfCheck adds the message about one of a broker's checks.
func (h *Health) addOfCheck(b Broker, c finding.Finding) {
	text := c.Kind.Check + ": " + c.Text
	message := b.name() + ", " + text
	c.Text = message
	h.Findings = append(h.Findings, c)
	if !b.OnlyController {
		put(&h.causes.checks, message, brokerCheck{b.ID, text})
	}
	if _, noted := h.causes.outages[b.ID]; !noted && AvailabilityOf([]finding.Finding{c}) == Unwritable {
		put(&h.causes.outages, b.ID, message)
	}
}

// blame records which outages explain a problem of some partitions of one topic. Outages explain a partition's
// problem only if every replica that is missing from its ISR is on a broker with an outage.
func (h *Health) blame(problem string, partitions []Partition, affected []kafka.PartitionIndex) {
	blamed, rest := h.causes.blamed[problem], affected // `affected` is in the order of `partitions`.
	for _, p := range partitions {
		if len(rest) == 0 || p.Partition != rest[0] {
			continue
		}
		rest = rest[1:]
		inSync := InSync(p.Present(), h.absent)
		missing := filterIDs(p.Replicas, func(id kafka.BrokerID) bool { return !slices.Contains(inSync, id) })
		if len(missing) == 0 || slices.ContainsFunc(missing, func(id kafka.BrokerID) bool { return h.causes.outages[id] == "" }) {
			missing = []kafka.BrokerID{kafka.NoBroker}
		}
		for _, id := range missing {
			if !slices.Contains(blamed, id) {
				blamed = append(blamed, id)
			}
		}
	}
	put(&h.causes.blamed, problem, blamed)
}

func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}

// ByCause returns the messages of Summary with one line for each cause. A problem of partitions that the outages of
// brokers fully explain becomes an effect of each of those outages. Brokers that report the same text share a line.
func (h *Health) ByCause() []Line {
	effects := map[string][]string{}
	var causes []string
	for _, s := range h.summaryLines() {
		blamed := h.causes.blamed[s.problem]
		if len(blamed) == 0 || slices.Contains(blamed, kafka.NoBroker) {
			causes = append(causes, s.text)
			continue
		}
		for _, id := range blamed {
			effects[h.causes.outages[id]] = append(effects[h.causes.outages[id]], s.text)
		}
	}
	lines := h.mergeBrokers(causes, effects)
	first := slices.IndexFunc(h.Findings, func(f finding.Finding) bool { return f.Severity.IsUnhealthy() })
	if first >= 0 && h.Findings[first].Fix == "" { // Otherwise the text ends with the fix.
		lines[0].Remedy = h.Findings[first].Kind.PlainRemedy()
	}
	return lines
}

// WarningsByCause returns the warnings, with one line for all brokers that report the same text.
func (h *Health) WarningsByCause() []Line { return h.mergeBrokers(h.Of(finding.Warning), nil) }

// mergeBrokers turns messages into lines, and merges the messages that differ only in the broker that reports them.
func (h *Health) mergeBrokers(messages []string, effects map[string][]string) (lines []Line) {
	brokers, lineOf := map[string][]kafka.BrokerID{}, map[string]int{}
	for _, message := range messages {
		c, isCheck := h.causes.checks[message]
		at, isRepeated := lineOf[c.text]
		if !isRepeated {
			at, lines = len(lines), append(lines, Line{Text: message})
		}
		if isCheck {
			lineOf[c.text], brokers[c.text] = at, union(brokers[c.text], []kafka.BrokerID{c.broker})
		}
		if ids := brokers[c.text]; len(ids) > 1 {
			lines[at].Text = fmt.Sprintf("brokers %s and %d, %s", joined(ids[:len(ids)-1], ", "), ids[len(ids)-1], c.text)
		}
		for _, effect := range effects[message] {
			if !slices.Contains(lines[at].Effects, effect) {
				lines[at].Effects = append(lines[at].Effects, effect)
			}
		}
	}
	return lines
}
