package turn

import (
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestTurn_OneAtATime(t *testing.T) {
	const callers, each = 8, 20
	for range 200 { // Use many new locks, because a Turn creates its channel on the first wait.
		var turn Turn
		var group sync.WaitGroup
		count := 0
		for range callers {
			group.Go(func() {
				for range each {
					turn.Take()
					before := count
					runtime.Gosched()
					count = before + 1
					turn.End()
				}
			})
		}
		group.Wait()
		if count != callers*each {
			t.Fatalf("%d of %d turns were alone", count, callers*each)
		}
	}
}

func TestTurn_InOrderWhileFakeTimePasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var turn Turn
		var group sync.WaitGroup
		var order []int
		for i := range 4 {
			group.Go(func() {
				turn.Take()
				defer turn.End()
				<-time.After(time.Hour)
				order = append(order, i)
			})
			synctest.Wait()
		}
		group.Wait()
		if !slices.Equal(order, []int{0, 1, 2, 3}) {
			t.Errorf("the turns came in the order %v", order)
		}
	})
}

func TestTurn_NeedsNoMemoryWhileNobodyWaits(t *testing.T) {
	var turn Turn
	turn.Take()
	turn.End()
	if turn.handoff.Load() != nil {
		t.Error("a channel was made")
	}
}
