package api

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// olderCodes are the errors that a version of a request introduced, and what its earlier
// versions are told instead. A client that does not know a code takes it for final.
//
//lint:table
var olderCodes = []struct {
	key           kafka.APIKey
	since         int16
	code, instead kafka.ErrorCode
}{
	{wire.KeyProduce, 4, kafka.ErrKafkaStorageError, kafka.ErrNotLeaderOrFollower},
	{wire.KeyFetch, 6, kafka.ErrKafkaStorageError, kafka.ErrNotLeaderOrFollower},
	{wire.KeyListOffsets, 5, kafka.ErrOffsetNotAvailable, kafka.ErrLeaderNotAvailable},
	{wire.KeyMetadata, 6, kafka.ErrListenerNotFound, kafka.ErrLeaderNotAvailable},
	{wire.KeyDeleteTopics, 3, kafka.ErrTopicDeletionDisabled, kafka.ErrInvalidRequest},
}

// codeFor is the code by which a version of a request is told of an error.
func codeFor(key kafka.APIKey, version int16, code kafka.ErrorCode) kafka.ErrorCode {
	if code == kafka.ErrNone {
		return code
	}
	for _, o := range olderCodes {
		if o.key == key && o.code == code && version < o.since {
			return o.instead
		}
	}
	return code
}

// translate gives a response the codes of its version. Replies of Fetch and Metadata are not
// encoded from a message: they call codeFor themselves.
func translate(m wire.Message, version int16) {
	tell := func(code *int16) { *code = int16(codeFor(m.Key(), version, kafka.ErrorCode(*code))) }
	switch m := m.(type) {
	case *wire.ProduceResponse:
		for i := range m.Topics {
			for j := range m.Topics[i].Partitions {
				tell(&m.Topics[i].Partitions[j].ErrorCode)
			}
		}
	case *wire.ListOffsetsResponse:
		for i := range m.Topics {
			for j := range m.Topics[i].Partitions {
				tell(&m.Topics[i].Partitions[j].ErrorCode)
			}
		}
	case *wire.DeleteTopicsResponse:
		for i := range m.Topics {
			tell(&m.Topics[i].ErrorCode)
		}
	}
}
