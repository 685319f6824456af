package dropsvc

import (
	"testing"
	"testing/synctest"

	"holdfast/internal/coordinator/coordruntime/runtimetest"
	"holdfast/internal/serving/drop"
)

// If a partition may have lost the state of a producer, the lack of that state does not prove that the producer's retry never came.
func TestStandingOf_TellsWhetherAProducerMayHaveBeenForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := runtimetest.New(t, "orders", 1)
		k, stream := &Store{o: Options{Partition: b.ByID}}, drop.Stream{Producer: 7}
		if got := k.producerStateOf(stream).Knowledge; got != drop.Remembered {
			t.Errorf("a partition that has forgotten no producer reports %q, want %q", got, drop.Remembered)
		}
		b.Partitions[0].Log().Producers().ForgetUnknown()
		if got := k.producerStateOf(stream).Knowledge; got != drop.Forgotten {
			t.Errorf("a partition that may have forgotten any producer reports %q, want %q", got, drop.Forgotten)
		}
	})
}
