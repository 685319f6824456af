package produce

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOffsetOf_CallsRefusedOnlyWhatCannotBeStored(t *testing.T) {
	for code, mayBeStored := range map[*kerr.Error]bool{
		kerr.MessageTooLarge: false, kerr.TopicAuthorizationFailed: false, kerr.NotEnoughReplicas: false, kerr.InvalidRecord: false,
		kerr.NotEnoughReplicasAfterAppend: true, kerr.NotLeaderForPartition: true, kerr.RequestTimedOut: true,
		kerr.KafkaStorageError: true, kerr.UnknownServerError: true,
	} {
		partitions := []kmsg.ProduceResponseTopicPartition{{ErrorCode: code.Code}}
		_, err := offsetOf(&kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Partitions: partitions}}})
		if !errors.Is(err, code) || errors.Is(err, ErrUnknownOutcome) != mayBeStored {
			t.Errorf("%s: %v", code.Message, err)
		}
	}
	if _, err := offsetOf(&kmsg.ProduceResponse{}); !errors.Is(err, ErrUnknownOutcome) {
		t.Errorf("an empty answer: %v", err)
	}
}
