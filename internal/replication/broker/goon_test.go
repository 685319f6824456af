package broker_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
)

// Records are given up only after every follower has said that it lacks them. What is missing is said all the same.
func TestGoOn_WaitsForTheFollowers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := closedRig(t)
		r.open()
		defer r.close()
		id := settled(r)
		if err := r.ground.Disk.FlipBit(r.file(0), 500<<10); err != nil {
			t.Fatal(err)
		}
		<-time.After(30 * time.Second)
		synctest.Wait()
		goOn := func(do bool) (string, error) {
			return r.GoOn(context.Background(), id, broker.Decision{Reason: "burnt"}, do)
		}
		missing, err := goOn(false)
		if err != nil || missing == "" {
			t.Fatalf("missing: %q, %v", missing, err)
		}
		if _, err := goOn(true); err == nil || !strings.Contains(err.Error(), "it may exist") {
			t.Errorf("while the followers do not answer: %v", err)
		}
		r.followers.answer(func(kafka.BrokerID, kafka.TopicIDPartition, kafka.Offset, int) ([]byte, error) {
			return nil, kafka.ErrNotLeaderOrFollower
		})
		if _, err := goOn(true); err == nil || !strings.Contains(err.Error(), "it may exist") {
			t.Errorf("while the followers have old metadata: %v", err)
		}
		r.followers.answer(func(kafka.BrokerID, kafka.TopicIDPartition, kafka.Offset, int) ([]byte, error) {
			return nil, kafka.ErrKafkaStorageError
		})
		if got, err := goOn(true); err != nil || !strings.HasPrefix(missing, got+" (") {
			t.Errorf("once the followers lack them too: %q, %v", got, err)
		}
	})
}
