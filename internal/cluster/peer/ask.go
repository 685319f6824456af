package peer

import (
	"context"
	"encoding/json"
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Send is a function that sends one request to another cluster member and waits for the response.
type Send func(ctx context.Context, to kafka.BrokerID, purpose Purpose, request, response wire.Message) error

// CallRequest is an internal call to another cluster member. Call is encoded as JSON and sent in the tagged field
// `Tag` of a DescribeCluster request.
type CallRequest struct {
	To      kafka.BrokerID
	Purpose Purpose
	Tag     uint32
	Call    any
}

// Ask sends a call to another member and decodes its JSON reply. An error means that no usable reply arrived.
// Failures that the member itself reports are part of the reply.
func Ask[Answer any](ctx context.Context, send Send, question CallRequest) (a Answer, _ error) {
	text, err := json.Marshal(question.Call)
	if err != nil {
		return a, fmt.Errorf("encode the call: %w", err)
	}
	q, response := wire.NewDescribeClusterRequest(), wire.NewDescribeClusterResponse()
	switch question.Tag {
	case wire.CallTag:
		q.Call = text
	case wire.BackupTag:
		q.Backup = text
	case wire.DropEvidenceTag:
		q.Signs = text
	case wire.SchemasTag:
		q.Schemas = text
	case wire.ErasureTag:
		q.Erasure = text
	default:
		return a, fmt.Errorf("tag %d of DescribeCluster carries no call", question.Tag)
	}
	if err := send(ctx, question.To, question.Purpose, &q, &response); err != nil {
		return a, err
	}
	if response.ErrorCode != 0 {
		return a, kafka.ErrorCode(response.ErrorCode)
	}
	err = json.Unmarshal(response.Report, &a)
	return a, err
}
