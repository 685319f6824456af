package peer

import (
	"context"
	"encoding/json"
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Send has another member answer one request.
type Send func(ctx context.Context, to kafka.BrokerID, purpose Purpose, request, response wire.Message) error

// Question is a call for another member. It travels as JSON, in that tag of DescribeCluster.
type Question struct {
	To      kafka.BrokerID
	Purpose Purpose
	Tag     uint32
	Call    any
}

// Ask has the member answer. The error says that no answer has come; what the member says has failed is in the answer.
func Ask[Answer any](ctx context.Context, send Send, question Question) (a Answer, _ error) {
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
	case wire.SignsTag:
		q.Signs = text
	case wire.SchemasTag:
		q.Schemas = text
	default:
		return a, fmt.Errorf("tag %d of DescribeCluster carries no call", question.Tag)
	}
	if err := send(ctx, question.To, question.Purpose, &q, &response); err != nil {
		return a, err
	}
	if response.ErrorCode != 0 {
		return a, kafka.ErrorCode(response.ErrorCode)
	}
	if len(response.Report) == 0 { // it has ignored the tag
		return a, fmt.Errorf("broker %d runs an older version: %w", question.To, kafka.ErrUnsupportedVersion)
	}
	err = json.Unmarshal(response.Report, &a)
	return a, err
}
