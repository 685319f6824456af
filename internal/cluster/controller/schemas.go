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
	// schemasBatchBytes is large enough for all schema versions of a subject, which are written in one batch.
	schemasBatchBytes = 16 << 20
)

// CreateSchemasTopic returns the command that creates the schema registry's internal topic. The controller chooses
// the replication factor.
func CreateSchemasTopic() CreateTopics {
	topic := internalTopic(kafka.SchemasTopic, 1, schemasSegmentBytes)
	topic.Configs = append(topic.Configs, Setting{Key: "max.message.bytes", Value: new(strconv.Itoa(schemasBatchBytes))})
	return CreateTopics{Topics: []NewTopic{topic}, Own: true}
}

// schemasFactor returns the replication factor of the schema registry's topic for the given number of brokers. It
// can exceed that of __consumer_offsets, which many Kafka configuration files set to 1, because a schema must be as
// safe as the records that use it.
func (d *decision) schemasFactor(brokers int) int {
	return max(d.settings().OffsetsFactor(brokers), offsetsReplicaCount(d.image), d.settings().DefaultInternalFactor(brokers))
}

// NoteErasure is the command that records in the loss ledger that the schema with this id is about to be erased.
type NoteErasure struct {
	ID     int32           `json:"ID"`
	Reason string          `json:"Reason"`
	By     kafka.Principal `json:"By"`
}

func (c NoteErasure) decide(d *decision) (Reply, error) {
	reason := strings.TrimSuffix(fmt.Sprintf("id %d: %s", c.ID, c.Reason), ": ")
	x := meta.Incident{Cause: meta.SchemaErased, Attribution: meta.Attribution{At: d.in.Now, By: c.By, Reason: reason}}
	x.Add(meta.WholeTopic(kafka.SchemasTopic))
	d.emit(x.Clipped())
	return Reply{}, nil
}
