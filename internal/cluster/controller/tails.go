package controller

import (
	"fmt"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// ReportTails is the command that records in the loss ledger the log tails that a broker's followers saved to files
// before truncating them.
type ReportTails struct {
	Broker kafka.BrokerID    `json:"Broker"`
	Epoch  kafka.BrokerEpoch `json:"Epoch"`
	Tails  []Tail            `json:"Tails"`
}

// Tail is a range of a follower's records that the leader lacks, and that may have been acknowledged.
type Tail struct {
	ID   kafka.TopicIDPartition `json:"ID"`
	Span Span                   `json:"Span"`
	// Restored is true if there is evidence that a leader ran on a data directory restored from a backup.
	Restored bool `json:"Restored"`
}

func (c ReportTails) decide(d *decision) (Reply, error) {
	if _, refusal := d.incarnation(c.Broker, c.Epoch); refusal != nil {
		return Reply{}, refusal
	}
	where := fmt.Sprintf("broker %d has set them aside in holdfast.kept", c.Broker)
	lost, aside := meta.Incident{Cause: meta.RecordsLost}, meta.Incident{Cause: meta.TailSetAside}
	lost.Reason = "a leader that seems restored from a backup lacks these records; " + where
	aside.Reason = "after all replicas were down, the leader lacks these records; " + where
	for _, tail := range c.Tails {
		x, name := &aside, tail.ID.TopicID.String()
		if tail.Restored {
			x = &lost
		}
		if t := d.image.TopicByID(tail.ID.TopicID); t != nil {
			name = t.PlainName()
		}
		x.Add(meta.Range{Topic: name, Partition: tail.ID.Partition, From: tail.Span.From, To: tail.Span.To})
	}
	for _, x := range []meta.Incident{lost, aside} {
		if x.Partitions > 0 {
			d.noteOnce(x)
		}
	}
	return Reply{}, nil
}
