package broker_test

import (
	"testing"
	"testing/synctest"

	"holdfast/internal/protocol/kafka"
)

// TestIsolate_WithAProposal: a leader that is alone in sync goes on when it is cut off, since
// nobody else can lead. That is so only while no change of the ISR may have been decided
// without its knowledge.
func TestIsolate_WithAProposal(t *testing.T) {
	t.Run("made before", func(t *testing.T) {
		inBubble(t, func(r *rig) {
			id := joining(r, "1")
			r.controller.holdBack() // nothing is heard of the controller any more
			r.catchUp(id, 2)
			synctest.Wait()
			r.wantISR(id, 1, 2)
			r.Isolate(true)
			synctest.Wait()
			r.fence(1)
			if leader, code := r.state(id).Leader, r.partition(id).Admits(); leader != 2 || code != kafka.ErrNotLeaderOrFollower {
				t.Errorf("broker %d leads, and this one says %v", leader, code)
			}
			r.controller.release()
		})
	})
	t.Run("wanted after", func(t *testing.T) {
		inBubble(t, func(r *rig) {
			id := joining(r, "1")
			r.controller.holdBack()
			r.Isolate(true)
			synctest.Wait()
			r.catchUp(id, 2)
			synctest.Wait()
			r.wantISR(id, 1) // it was not asked for
			if code := r.partition(id).Admits(); code != kafka.ErrNone {
				t.Errorf("nobody else can lead, and this one says %v", code)
			}
			r.controller.release()
		})
	})
}
