package api

// Backup and restore calls are sent as DescribeCluster requests with the tagged field Backup (decisions/0046).
// Package archivesvc handles them.

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/mirrorsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/broker"
	"holdfast/internal/replication/partition"
)

// Archiver is the backup service. *archivesvc.Service implements it.
type Archiver interface {
	Handle(ctx context.Context, call archivecall.Call, submit mirrorsvc.Submit) archivecall.Reply
	BeforeTrim(ctx context.Context, patience time.Duration, trims map[*partition.Partition]kafka.Offset)
	RenewAfterCompaction(p *partition.Partition)
	AwaitsRenewal(p *partition.Partition) bool
	GoOn(ctx context.Context, id kafka.TopicIDPartition, decision broker.Decision, do bool) (text string, isKept bool, err error)
}

// callArchive handles a backup or restore call. Every call except the preview of expiring restore points requires
// an administrator in every security.mode, because a restore can read any topic and can create users and ACLs.
func (a *API) callArchive(r *Request, q *wire.DescribeClusterRequest) (*Reply, Pending) {
	refuse := func(code kafka.ErrorCode, why string) (*Reply, Pending) { return respond(r, noReport(code, why)), nil }
	var call archivecall.Call
	switch key, part := archivePermission(q.Backup); {
	case !a.may(r.Conn, key, part, ""):
		return refuse(kafka.ErrClusterAuthorizationFailed, needs(r.Conn, key, part, ""))
	case len(q.Backup) > callBytesMax || json.Unmarshal(q.Backup, &call) != nil:
		return refuse(kafka.ErrInvalidRequest, fmt.Sprintf("a call is JSON of at most %d bytes", callBytesMax))
	case call.Kind.Permission() == archivecall.Brokers && !isBroker(r.Conn):
		return refuse(kafka.ErrInvalidRequest, "only brokers may send this call")
	}
	conn := r.Conn
	return nil, a.later(r, backgroundMax, func(ctx context.Context) wire.Message {
		submit := func(ctx context.Context, c controller.Command) (controller.Reply, error) {
			return a.submitFor(ctx, r, c)
		}
		report, err := json.Marshal(a.o.Archiver.Handle(ctx, call, submit))
		return reportReply(conn, report, err)
	})
}

// archivePermission returns the key and field of the row in the permission table that the call requires. It parses
// only small calls, because the sender has not been authorized yet.
func archivePermission(text []byte) (_ kafka.APIKey, part string) {
	const smallMax = 256
	var call archivecall.Call
	if len(text) <= smallMax && json.Unmarshal(text, &call) == nil && call.Kind.Permission() == archivecall.Configurers {
		return wire.KeyIncrementalAlterConfigs, ""
	}
	return wire.KeyDescribeCluster, "Archive"
}

// archiveBeforeTrims lets a restore point that is in progress back up the records that a DeleteRecords request is
// about to delete.
func (a *API) archiveBeforeTrims(ctx context.Context, r *Request, q *wire.DeleteRecordsRequest) {
	if a.o.Archiver == nil {
		return
	}
	trims := map[*partition.Partition]kafka.Offset{}
	for _, t := range q.Topics {
		for _, in := range t.Partitions {
			part, _ := a.byName(t.Topic, in.Partition)
			if part != nil && in.Offset >= -1 && !kafka.IsInternalTopic(t.Topic) &&
				a.sees(r.Conn, wire.KeyDeleteRecords, "Topics", t.Topic) {
				trims[part] = kafka.Offset(in.Offset)
			}
		}
	}
	a.o.Archiver.BeforeTrim(ctx, time.Duration(q.TimeoutMillis)*time.Millisecond, trims)
}
