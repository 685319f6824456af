package telemetry

import (
	"fmt"
	"maps"
	"math"
	"testing"
	"time"

	"holdfast/internal/serving/telemetry/pushtest"
)

func TestFailed_AddsUpToTheClientsCount(t *testing.T) {
	type counts = map[string]int64
	for _, c := range []struct {
		client, orders float64
		want           counts
	}{
		{7, 0, counts{"": 7}}, {7, 3, counts{"": 4, "orders": 3}}, {3, 7, counts{"orders": 3}}, {0, 7, nil}, {-1, 0, nil},
		{math.NaN(), 1, nil}, {math.Inf(1), 1, nil}, {1e300, -5, counts{"": math.MaxInt32}},
	} {
		if got, err := Failed(pushtest.Of(t, c.client, "orders", c.orders)); err != nil || !maps.Equal(got.ByTopic, c.want) {
			t.Errorf("%v: %v, %v", c, got, err)
		}
	}
}

func TestFailed_RecognisesATransactionalProducer(t *testing.T) {
	if got, err := Failed(pushtest.OfTransactional(t, "orders", 9)); err != nil || !got.InTransactions || got.ByTopic["orders"] != 9 {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestBudget_NoSenderUsesUpAnothersShare(t *testing.T) {
	var b Budget
	now, admitted := time.Unix(1e9, 0), 0
	for i := range uint64(100_000) {
		if b.Admits(fmt.Sprint(i%10), i, 1, now) {
			admitted++
		}
	}
	if admitted != brokerBytes/2/leastBytes {
		t.Errorf("%d of a crowd are read", admitted)
	}
	for i, want := range []bool{true, false, false, true, true, false} {
		if got := b.Admits("ann", 1<<40, 500, now.Add(time.Duration(i/3)*time.Second)); got != want {
			t.Errorf("push %d of another user is read: %v", i, got)
		}
	}
}

func FuzzFailed(f *testing.F) {
	f.Add(pushtest.Of(f, 7, "orders", 3))
	f.Fuzz(func(t *testing.T, push []byte) {
		failed, _ := Failed(push)
		for topic, records := range failed.ByTopic {
			if records < 1 {
				t.Errorf("%d records of %q", records, topic)
			}
		}
	})
}
