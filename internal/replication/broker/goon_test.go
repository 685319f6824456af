package broker_test

import (
	"context"
	"errors"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/broker"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/logfile"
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

// A start without a stored producer table skips a corrupt batch, which no replica can repair.
func TestGoOn_EndsTheWaitOfIdempotentProducers(t *testing.T) {
	inBubble(t, func(r *rig) {
		const magicAt = 16
		id := settled(r)
		r.close()
		dir := path.Dir(r.file(0))
		files, err := r.ground.Disk.ReadDir(dir)
		for _, f := range files {
			if path.Ext(f.Name) == logfile.SuffixWindow {
				err = errors.Join(err, r.ground.Disk.Remove(path.Join(dir, f.Name)))
			}
		}
		if err := errors.Join(err, r.ground.Disk.FlipBit(r.file(0), magicAt)); err != nil {
			t.Fatal(err)
		}
		r.followers.answer(func(kafka.BrokerID, kafka.TopicIDPartition, kafka.Offset, int) ([]byte, error) {
			return nil, kafka.ErrKafkaStorageError
		})
		r.fence(2)
		r.open()
		synctest.Wait()
		wantAnswer := func(when string, want kafka.ErrorCode) {
			t.Helper()
			b := record.NewBuilder(record.Options{Producer: &record.Producer{ID: 7}})
			b.Append(1000, nil, nil)
			data, err := b.Build(nil)
			if err != nil {
				t.Fatal(err)
			}
			if got := r.partition(id).Append(partition.AppendRequest{Records: data, Asked: 1}); got.Code != want {
				t.Fatalf("%s the records are given up, an idempotent producer gets %v (%s), want %v", when, got.Code, got.Message, want)
			}
		}
		wantAnswer("before", kafka.ErrKafkaStorageError)
		if got, err := r.GoOn(t.Context(), id, broker.Decision{Reason: "burnt"}, true); err != nil || got != "offset 0" {
			t.Fatalf("given up: %q, %v, want offset 0", got, err)
		}
		wantAnswer("after", kafka.ErrNone)
	})
}
