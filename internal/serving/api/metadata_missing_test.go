package api

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/drop"
)

func TestMissingTopic_ARefusedAnonymousClientDoesNotCount(t *testing.T) {
	stranger := &sender{writer: drop.Writer{User: kafka.Anonymous}}
	for code, want := range map[kafka.ErrorCode]bool{kafka.ErrUnknownTopicOrPartition: true, kafka.ErrTopicAuthorizationFailed: false} {
		asked := listedTopic{asked: &wire.MetadataRequestTopic{Topic: new("odrers")}, code: code}
		if got := new(topicListing).isMissingFor(stranger, asked); got != want {
			t.Errorf("a request that ends with %v counts: %v", code, got)
		}
	}
}
