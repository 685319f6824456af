package copier

import (
	"fmt"
	"sync"
)

// Outputs are the topics that get a copy of every record.
var Outputs = []string{"left", "right"}

// Fate is what a copier knows of a transaction.
type Fate int

// A transaction is Unknown from when its commit is asked for until that is acknowledged.
const (
	Aborted Fate = iota // or never asked to commit
	Unknown
	Committed
)

// Source is a record of the input. Each copier has one partition.
type Source struct {
	Partition int32
	Offset    int64
}

// Copy is a record of an output.
type Copy struct {
	Topic       string
	Source      Source
	Transaction int
}

func (c Copy) value() []byte {
	return fmt.Appendf(nil, "%d %d %d", c.Source.Partition, c.Source.Offset, c.Transaction)
}

// ParseCopy reads a record of an output.
func ParseCopy(topic string, value []byte) (Copy, error) {
	c := Copy{Topic: topic}
	_, err := fmt.Sscanf(string(value), "%d %d %d", &c.Source.Partition, &c.Source.Offset, &c.Transaction)
	return c, err
}

type transaction struct {
	first Source
	count int
	fate  Fate
}

// Ledger has every transaction that was begun. It is safe for concurrent use.
type Ledger struct {
	mu           sync.Mutex
	transactions []transaction
}

// Begin numbers a transaction that copies so many records.
func (l *Ledger) Begin(first Source, count int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.transactions = append(l.transactions, transaction{first: first, count: count})
	return len(l.transactions) - 1
}

// Note says what has become of a transaction.
func (l *Ledger) Note(number int, fate Fate) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.transactions[number].fate = fate
}

// Count is the number of transactions with the fate.
func (l *Ledger) Count(fate Fate) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range l.transactions {
		if t.fate == fate {
			n++
		}
	}
	return n
}

// Finding is a way in which the promise is broken.
type Finding string

// The findings.
const (
	Lost        Finding = "lost"
	Doubled     Finding = "doubled"
	Torn        Finding = "torn"
	ReadAborted Finding = "read although aborted"
)

// Verdict has examples of each finding, one for each case.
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

// Judge compares all that a reader saw with the ledger, when so many records of each partition have been copied.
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
		case n > 0 && t.fate == Aborted:
			v.add(ReadAborted, "transaction %d of %v", number, t.first)
		case n == 0 && t.fate == Committed:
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
