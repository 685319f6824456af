package membudget_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"holdfast/internal/platform/membudget"
)

func TestBudget_AnOversizedAmountRunsAloneAndInItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := membudget.New(100)
		b.Acquire(60)
		if b.TryGrow(0, 41) {
			t.Error("101 of 100 bytes are held by two")
		}
		admitted := make(chan int, 2)
		for _, bytes := range []int{500, 10} {
			go func() {
				b.Acquire(bytes)
				admitted <- bytes
			}()
			synctest.Wait()
		}
		if b.TryGrow(60, 1) {
			t.Error("a holder grows while others wait")
		}
		for _, step := range []struct {
			release int
			want    []int
		}{{0, nil}, {60, []int{500}}, {500, []int{10}}} {
			b.Release(step.release)
			synctest.Wait()
			var got []int
			for len(admitted) > 0 {
				got = append(got, <-admitted)
			}
			if !slices.Equal(got, step.want) {
				t.Fatalf("admitted after a release of %d: %v, want %v", step.release, got, step.want)
			}
		}
		if !b.TryGrow(10, 1000) {
			t.Error("the only holder cannot grow")
		}
	})
}
