package controller

import (
	"fmt"
	"strconv"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

const (
	schemasSegmentBytes = 64 << 20
	// schemasBatchBytes has room for all versions of a subject, which change together.
	schemasBatchBytes = 16 << 20
)

// CreateSchemasTopic makes the internal topic of the schema registry. The controller chooses its replication factor.
func CreateSchemasTopic() CreateTopics {
	topic := internalTopic(kafka.SchemasTopic, 1, schemasSegmentBytes)
	topic.Configs = append(topic.Configs, Setting{Key: "max.message.bytes", Value: new(strconv.Itoa(schemasBatchBytes))})
	return CreateTopics{Topics: []NewTopic{topic}, Own: true}
}

// schemasFactor is its replication factor among so many brokers. Many files for Kafka give the offsets one replica, whatever
// their cluster: a schema must be as safe as the records that need it.
func (d *decision) schemasFactor(brokers int) int {
	const enough = 3
	want := max(offsetsFactor(d.settings(), brokers), offsetsCopies(d.image), d.settings().EffectiveReplicationFactor(brokers))
	if brokers >= enough {
		want = max(want, enough)
	}
	return want
}

// NoteErasure puts into the ledger that the schema of an id is about to be erased.
type NoteErasure struct {
	ID     int32
	Reason string
	By     kafka.Principal
}

func (c NoteErasure) decide(d *decision) (Reply, error) {
	if refusal := d.needLevel(meta.LevelSchemas, "the schema registry"); refusal != nil {
		return Reply{}, refusal
	}
	reason := strings.TrimSuffix(fmt.Sprintf("id %d: %s", c.ID, c.Reason), ": ")
	x := meta.Incident{Cause: meta.SchemaErased, Statement: meta.Statement{At: d.in.Now, By: c.By, Reason: reason}}
	x.Add(meta.WholeTopic(kafka.SchemasTopic))
	d.emit(x.Fitted())
	return Reply{}, nil
}
