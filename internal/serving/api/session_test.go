package api

import (
	"testing"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/serving/session"
)

// TestSessions_AreNotPushedOutInUse: more consumers than sessions. Who has one keeps it as
// long as he fetches, the others are answered without one, and take the places of those who
// are gone.
func TestSessions_AreNotPushedOutInUse(t *testing.T) {
	c := clock.NewSim(time.Unix(0, 0))
	s := newSessions(func() int { return 3 }, sessionPartitionsMax, sessionRest, c)
	var ids []int32
	for range 3 {
		ids = append(ids, s.open("a", 18, nil).id)
	}
	for range 10 {
		c.Advance(time.Minute)
		if n := s.open("a", 18, nil); n != nil {
			t.Fatal("a session was made in place of one in use")
		}
		for _, id := range ids[:2] {
			if s.find(id, "a") == nil {
				t.Fatalf("session %d is gone", id)
			}
		}
		if s.find(ids[2], "a") == nil {
			t.Fatal("the third session is gone")
		}
	}
	c.Advance(time.Minute)
	s.find(ids[0], "a")
	s.find(ids[1], "a")
	c.Advance(time.Minute)
	if s.open("a", 18, nil) == nil || s.find(ids[2], "a") != nil || s.len() != 3 {
		t.Error("the place of a consumer that is gone was not taken")
	}
}

func TestSessions_RefusalsAreCounted(t *testing.T) {
	slots := 1
	s := newSessions(func() int { return slots }, sessionPartitionsIn(8*sessionPartitionBytes), sessionRest, clock.NewSim(time.Unix(0, 0)))
	one := []session.Want{{}}
	if s.open("a", 18, one) == nil || s.open("a", 18, nil) != nil || s.refused.Load() != 1 {
		t.Fatalf("one slot: %d open, %d refused", s.len(), s.refused.Load())
	}
	slots = 3
	if s.open("a", 18, nil) == nil || s.open("a", 18, one) != nil || s.refused.Load() != 2 {
		t.Errorf("more slots, and memory for one partition: %d open, %d refused", s.len(), s.refused.Load())
	}
}
