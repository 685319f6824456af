package parallel_test

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/parallel"
)

// Each call takes one simulated second, so the total time shows how many ran at once.
func TestEach_CallsEveryIndexOnceWithinItsLimit(t *testing.T) {
	for _, c := range []struct{ n, limit, seconds int }{{0, 4, 0}, {1, 4, 1}, {4, 4, 1}, {9, 4, 3}, {3, 1, 3}, {3, 0, 3}} {
		synctest.Test(t, func(t *testing.T) {
			calls, began := make([]int, c.n), time.Now()
			parallel.Each(c.n, c.limit, func(i int) {
				<-time.After(time.Second)
				calls[i]++
			})
			took := time.Since(began)
			if took != time.Duration(c.seconds)*time.Second || !slices.Equal(calls, slices.Repeat([]int{1}, c.n)) {
				t.Errorf("%+v: calls %v in %s", c, calls, took)
			}
		})
	}
}

func TestTry_ReturnsTheFirstErrorAfterAllCalls(t *testing.T) {
	results, calls := []error{nil, errors.New("first"), errors.New("second"), nil}, 0
	err := parallel.Try(len(results), 1, func(i int) error {
		calls++
		return results[i]
	})
	if err != results[1] || calls != len(results) {
		t.Errorf("%v after %d calls", err, calls)
	}
}

func TestEntries_CallsAllAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sum atomic.Int64
		began := time.Now()
		parallel.Entries(map[int64]int64{1: 100, 2: 10, 3: 1}, func(key, value int64) {
			<-time.After(time.Second)
			sum.Add(key * value)
		})
		if took := time.Since(began); took != time.Second || sum.Load() != 123 {
			t.Errorf("sum %d in %s", sum.Load(), took)
		}
	})
}
