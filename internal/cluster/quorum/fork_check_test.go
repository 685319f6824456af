package quorum

import (
	"fmt"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
)

// lived returns a sole voter after the history in `life`, one step per character. A digit is a start with that
// incarnation, S is a snapshot that replaces the log entries, D deletes topic a, and a lowercase letter creates
// that topic.
func lived(t *testing.T, life string) source {
	g, starts := env.NewTest(99), uint64(0)
	var r *rig
	for _, step := range life {
		switch {
		case step >= '0' && step <= '9':
			if r != nil {
				must(t, r.close(false))
			}
			var err error
			r, err = openRig(t, g)
			must(t, err)
			starts++
			start := register(starts)
			start.Incarnation = kafka.UUID{byte(step)}
			r.must(start)
		case step == 'S':
			must(t, r.takeSnapshot())
			r.store.entries, r.store.first, r.store.prevTerm = nil, r.store.snapIndex+1, r.store.snapTerm
		case step == 'D':
			r.must(controller.DeleteTopics{Topics: []controller.TopicRef{{Name: "a"}}})
		default:
			for range step { // advance the random source, so that different names get different topic IDs
				g.Rand.Uint64()
			}
			r.must(create(fmt.Sprintf("%c", step), 1))
		}
	}
	t.Cleanup(func() { must(t, r.close(false)) })
	return source{r}
}

func TestLineage_TellsAnotherHistoryFromALongerOne(t *testing.T) {
	for _, x := range []struct {
		observer, voter string
		fork            bool
	}{
		{"1a", "1a", false},
		{"1a", "1ab2c", false},
		{"1aS", "1ab2c", false},
		{"1a", "1aS", false},
		{"1ab", "1aSb", false},
		{"1a", "1ab2c3S", false},
		{"1a", "1aD2S", false},
		{"1a2b", "1a2bc3S", false},

		{"1ab", "1a", true},          // the voter's log is shorter
		{"1ab", "1a2cd", true},       // the voter has a later term at the observer's last offset
		{"1a2b", "1a3b", true},       // same terms and same last entry, but different starts
		{"1a2bS", "1a3bc", true},     // different starts, and the observer has only a snapshot
		{"1a2b", "1a3Sbc", true},     // different starts, and the voter's start is in its snapshot
		{"1a2b", "1a3bcS", true},     // different starts, and the voter's whole history is in its snapshot
		{"1ab", "1a2S", true},        // the voter has a start that the observer should have seen
		{"1a2b", "1a3cde4fgS", true}, // only the topics reveal the fork
	} {
		h, err := lived(t, x.observer).logView()
		must(t, err)
		h.voter = 1
		voter := lived(t, x.voter)
		for _, from := range h.probeOffsets() {
			if err == nil {
				err = h.checkContainedIn(1, from, voter.pulled(t, from, PullBytesMax))
			}
		}
		if isFork(err) != x.fork || !x.fork && err != nil {
			t.Errorf("observer %s, voter %s: %v", x.observer, x.voter, err)
		}
	}
}
