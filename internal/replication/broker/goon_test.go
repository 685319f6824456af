package broker_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
)

// TestGoOn_WaitsForOlderBrokers: a broker of an older version that mends its copy with a gap
// serves nothing behind it. What is missing is said all the same.
func TestGoOn_WaitsForOlderBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := closedRigAt(t, meta.LevelReleased)
		r.registerAt(2, meta.LevelReleased)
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
		if _, err := goOn(true); !errors.Is(err, kafka.ErrUnsupportedVersion) || !strings.Contains(err.Error(),
			"broker 2 runs one: upgrade first") {
			t.Errorf("beside an older broker: %v", err)
		}
		if again, err := goOn(false); err != nil || again != missing {
			t.Errorf("missing afterwards: %q, %v, want %q", again, err, missing)
		}
		r.register(2)
		r.heartbeat(1, 2, 3)
		if _, err := goOn(true); !errors.Is(err, kafka.ErrUnsupportedVersion) || !strings.Contains(err.Error(),
			"run `holdfast cluster upgrade` first") {
			t.Errorf("before the upgrade is finalised: %v", err)
		}
		r.finalize()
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
			t.Errorf("once the upgrade is finalised: %q, %v", got, err)
		}
	})
}
