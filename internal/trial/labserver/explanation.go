package labserver

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/labcluster"
)

// takeover records the state at the moment when a new leader started to serve.
type takeover struct {
	leader kafka.BrokerID
	// These are record numbers at the leader change: the last acknowledged record, the last record on the new
	// leader's disk, and the record awaiting acknowledgement.
	acknowledged, onDisk, pending int
	lostBefore                    []int
}

// explanation tells the user why a leader change did or did not lose records.
type explanation struct {
	Tone    tone     `json:"tone"`
	Title   string   `json:"title"`
	Reasons []string `json:"reasons"`
}

// explain describes the effect of the leader change. It must be called after the consumer has read the new leader's
// log.
func (t *takeover) explain(r risk, p *labcluster.Snapshot) *explanation {
	rule := map[risk]string{
		noRisk:       "The leader acknowledges a record only when every broker that is in sync has it on its disk.",
		loneLeader:   "With these settings the leader acknowledges a record before its followers have it.",
		unsyncedData: "With these settings a record is acknowledged when the brokers have it in memory, before it is on a disk.",
	}[r]
	read := fmt.Sprintf("The reader then read the whole log again, from broker %d: of %s so far, it found %d.",
		t.leader, units.Plural(p.Count.Acknowledged, "acknowledged record"), p.Count.Present)
	if earlier := len(t.lostBefore); earlier > 0 {
		read += fmt.Sprintf(" Earlier faults have lost %d.", earlier)
	}
	if lost := lostSince(t.lostBefore, p); len(lost) > 0 {
		return &explanation{Tone: bad, Title: "Acknowledged records were lost. Here is why.", Reasons: []string{rule,
			fmt.Sprintf("Broker %d took over without %s. The writer had its acknowledgement, and sent nothing again.",
				t.leader, recordsText(lost)), read}}
	}
	if r != noRisk {
		return &explanation{Tone: warning, Title: "Nothing was lost this time.", Reasons: []string{rule,
			fmt.Sprintf("This fault has left broker %d with every record. Another one may not.", t.leader), read}}
	}
	had := fmt.Sprintf("When broker %d took over, the last acknowledged record was %d, and it had everything up to record %d on its disk.",
		t.leader, t.acknowledged, t.onDisk)
	if t.acknowledged == 0 {
		had = fmt.Sprintf("When broker %d took over, nothing was acknowledged yet.", t.leader)
	}
	l := &explanation{Tone: good, Title: "Nothing was lost. Here is why.",
		Reasons: []string{rule, "Only such a broker can be the next leader. " + had}}
	if t.pending > 0 {
		again := fmt.Sprintf("Record %d had no acknowledgement yet, so the writer kept it and sent it again.", t.pending)
		l.Reasons = append(l.Reasons, again)
	}
	l.Reasons = append(l.Reasons, read)
	return l
}

// ruleText returns a sentence that says when a record is acknowledged under the current settings.
func ruleText(r risk, p *labcluster.Snapshot) string {
	where := "on the disk of " + brokersText(p.Partition.InSync)
	switch r {
	case loneLeader:
		where = "on the disk of the leader"
	case unsyncedData:
		where = "in the memory of " + brokersText(p.Partition.InSync)
	}
	return fmt.Sprintf("A record is acknowledged once it is %s. Slow motion shows each hop.", where)
}

// nowText returns a sentence that says what the producer's latest record is waiting for.
func nowText(r risk, p *labcluster.Snapshot) string {
	w := p.Writer
	switch {
	case p.IsStranded():
		return "No broker is sure to have every record, so none is elected. An operator has to decide."
	case w.Pending > 0 && runningBrokers(p) < p.Partition.MinInSync:
		return fmt.Sprintf("Too few brokers run: %d are needed. The writer keeps record %d, and tries again.",
			p.Partition.MinInSync, w.Pending)
	case w.Dropped > 0:
		return fmt.Sprintf("The writer has given record %d up.", w.Dropped)
	case w.Pending == 0 && p.Count.Acknowledged == 0:
		return "Nothing is written yet."
	case w.Pending == 0:
		return fmt.Sprintf("Record %d is acknowledged.", p.Count.Acknowledged)
	}
	leader := p.Broker(w.To)
	if leader.Role != labcluster.Leader || lastOf(leader.Records) != w.Pending {
		if w.Failure != "" {
			return fmt.Sprintf("Record %d, attempt %d: %s.", w.Pending, w.Attempts, w.Failure)
		}
		return fmt.Sprintf("Record %d is on its way to the leader.", w.Pending)
	}
	var lacking []kafka.BrokerID
	for _, id := range p.Partition.InSync {
		has := lastOnDisk(p.Broker(id))
		if r == unsyncedData {
			has = lastOf(p.Broker(id).Records)
		}
		if has != w.Pending && (r != loneLeader || id == leader.ID) {
			lacking = append(lacking, id)
		}
	}
	switch {
	case leader.State == labcluster.Frozen:
		return fmt.Sprintf("Record %d waits for broker %d, which is frozen.", w.Pending, leader.ID)
	case len(lacking) > 0 && r == unsyncedData:
		return fmt.Sprintf("Record %d is not yet in the memory of %s.", w.Pending, brokersText(lacking))
	case len(lacking) > 0:
		return fmt.Sprintf("Record %d is not yet on the disk of %s.", w.Pending, brokersText(lacking))
	case r != loneLeader && len(p.Partition.InSync) < p.Partition.MinInSync:
		return fmt.Sprintf("Record %d waits until %s in sync.",
			w.Pending, units.PluralAs(p.Partition.MinInSync, "broker is", "brokers are"))
	}
	return fmt.Sprintf("Record %d is stored, and waits for its acknowledgement.", w.Pending)
}

// runningBrokers returns the number of brokers that are running.
func runningBrokers(p *labcluster.Snapshot) (n int) {
	for _, b := range p.Brokers {
		if b.State == labcluster.Running {
			n++
		}
	}
	return n
}

func numbersOf(records []labcluster.LogRecord) (numbers []int) {
	for _, c := range records {
		numbers = append(numbers, c.Number)
	}
	return numbers
}

// runMin is the smallest count of consecutive numbers that is abbreviated as a range, such as "1 to 6".
const runMin = 6

// recordsText formats record numbers as "no record", "record 4", "records 1, 2 and 5" or "records 1 to 9 and 11".
func recordsText(numbers []int) string {
	var parts []string
	for rest := numbers; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n] == rest[0]+n {
			n++
		}
		if n < runMin {
			parts, rest = append(parts, fmt.Sprint(rest[0])), rest[1:]
			continue
		}
		parts, rest = append(parts, fmt.Sprintf("%d to %d", rest[0], rest[n-1])), rest[n:]
	}
	return listed("record", len(numbers), parts)
}

func brokersText(ids []kafka.BrokerID) string {
	var parts []string
	for _, id := range slices.Sorted(slices.Values(ids)) {
		parts = append(parts, fmt.Sprint(id))
	}
	return listed("broker", len(ids), parts)
}

func listed(what string, n int, parts []string) string {
	switch last := len(parts) - 1; {
	case n == 0:
		return "no " + what
	case n == 1:
		return what + " " + parts[0]
	case last == 0:
		return what + "s " + parts[0]
	default:
		return what + "s " + strings.Join(parts[:last], ", ") + " and " + parts[last]
	}
}
