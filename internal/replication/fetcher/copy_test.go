package fetcher

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func TestLacksUpTo_OnlyByTheReplicasWord(t *testing.T) {
	for _, code := range []kafka.ErrorCode{kafka.ErrNone, kafka.ErrNotLeaderOrFollower, kafka.ErrUnknownTopicID,
		kafka.ErrKafkaStorageError, kafka.ErrOffsetNotAvailable} {
		for _, asked := range []kafka.Offset{0, 7} {
			answer := wire.FetchResponseTopicPartition{ErrorCode: int16(code)}
			if next, err := lacksUpTo(asked, &answer); err == nil {
				t.Errorf("%v alone shows that offsets %d to below %d are missing", code, asked, next)
			}
			answer.LacksUpTo = 9
			if next, err := lacksUpTo(asked, &answer); next != 9 || err != nil {
				t.Errorf("%v with the word: %d, %v", code, next, err)
			}
		}
	}
}
