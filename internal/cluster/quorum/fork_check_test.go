package quorum

import (
	"fmt"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
)

// lived is the only voter after a life told in letters. A digit is a start with that random number, S a snapshot that
// replaces the entries, D the deletion of topic a, and a small letter makes a topic.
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
			for range step { // another name, another topic id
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

		{"1ab", "1a", true},          // shorter
		{"1ab", "1a2cd", true},       // a later term at the observer's end
		{"1a2b", "1a3b", true},       // the same terms and the same last entry
		{"1a2bS", "1a3bc", true},     // and the observer has no entries
		{"1a2b", "1a3Sbc", true},     // and the voter's start is in its snapshot
		{"1a2b", "1a3bcS", true},     // and everything is
		{"1ab", "1a2S", true},        // a start that the observer would have seen
		{"1a2b", "1a3cde4fgS", true}, // only the topic tells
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
