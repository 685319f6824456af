package copier

import (
	"fmt"
	"sync"
)

// Outputs are the topics that each receive a copy of every input record.
var Outputs = []string{"left", "right"}

// Outcome is the result of a transaction, as far as the copier knows it.
type Outcome int

// The outcomes of a transaction. A transaction is Unknown from the commit request until the commit is acknowledged.
const (
	Aborted Outcome = iota // Aborted also covers a transaction whose commit was never requested.
	Unknown
	Committed
)

// Source identifies a record of the input topic. Each copier reads one partition.
type Source struct {
	Partition int32
	Offset    int64
}

// Copy is a record in an output topic. It names its input record and the transaction that wrote it.
type Copy struct {
	Topic       string
	Source      Source
	Transaction int
}

func (c Copy) value() []byte {
	return fmt.Appendf(nil, "%d %d %d", c.Source.Partition, c.Source.Offset, c.Transaction)
}

// ParseCopy decodes the value of a record from an output topic.
func ParseCopy(topic string, value []byte) (Copy, error) {
	c := Copy{Topic: topic}
	_, err := fmt.Sscanf(string(value), "%d %d %d", &c.Source.Partition, &c.Source.Offset, &c.Transaction)
	return c, err
}

type transaction struct {
	first   Source
	count   int
	outcome Outcome
}

// Ledger records every transaction that the copiers have begun. It is safe for concurrent use.
type Ledger struct {
	mu           sync.Mutex
	transactions []transaction
}

// Begin registers a transaction that copies `count` records starting at `first`, and returns the transaction's
// number.
func (l *Ledger) Begin(first Source, count int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.transactions = append(l.transactions, transaction{first: first, count: count})
	return len(l.transactions) - 1
}

// SetOutcome records the outcome of the transaction with the given number.
func (l *Ledger) SetOutcome(number int, outcome Outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.transactions[number].outcome = outcome
}

// Count returns the number of transactions with the given outcome.
func (l *Ledger) Count(outcome Outcome) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range l.transactions {
		if t.outcome == outcome {
			n++
		}
	}
	return n
}

// Finding is a kind of violation of exactly-once semantics.
type Finding string

// The violations of exactly-once semantics that Judge detects.
const (
	Lost        Finding = "lost"
	Doubled     Finding = "doubled"
	Torn        Finding = "torn"
	ReadAborted Finding = "read although aborted"
)

// Verdict maps each kind of violation to a description of every occurrence.
type Verdict map[Finding][]string

func (v Verdict) add(f Finding, format string, args ...any) {
	v[f] = append(v[f], fmt.Sprintf(format, args...))
}

func (v Verdict) String() (text string) {
	for f, cases := range v {
		text += fmt.Sprintf("%d %s, such as %q\n", len(cases), f, cases[:min(5, len(cases))])
	}
	return text
}

// Judge compares all records that a consumer has seen with the ledger. Call it after `records` records of each
// input partition have been copied.
func (l *Ledger) Judge(seen []Copy, partitions int32, records int64) Verdict {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := Verdict{}
	copies, read := map[Copy]int{}, map[int]int{}
	for _, c := range seen {
		read[c.Transaction]++
		copies[Copy{Topic: c.Topic, Source: c.Source}]++
	}
	for number, t := range l.transactions {
		switch n := read[number]; {
		case n > 0 && t.outcome == Aborted:
			v.add(ReadAborted, "transaction %d of %v", number, t.first)
		case n == 0 && t.outcome == Committed:
			v.add(Lost, "transaction %d of %v", number, t.first)
		case n > 0 && n < t.count*len(Outputs):
			v.add(Torn, "transaction %d of %v: %d records", number, t.first, n)
		}
	}
	for _, topic := range Outputs {
		for i := range int64(partitions) * records {
			source := Source{Partition: int32(i / records), Offset: i % records}
			switch n := copies[Copy{Topic: topic, Source: source}]; {
			case n == 0:
				v.add(Lost, "%v in %s", source, topic)
			case n > 1:
				v.add(Doubled, "%v in %s: %d times", source, topic, n)
			}
		}
	}
	return v
}
