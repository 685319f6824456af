package brokers_test

import (
	"context"
	"testing"
	"time"
)

// None of the voters that a returning broker knows is running any more. The broker must rejoin through a new voter
// in its bootstrap list.
func TestVoters_AllChangedWhileABrokerWasAway(t *testing.T) {
	for name, c := range map[string]struct {
		named  string
		voters []int32
	}{"an observer": {"1,2,3", []int32{1, 2, 3}}, "a voter": {"1,2,4", []int32{1, 2, 4}}, "an observer of one": {"1", []int32{1}}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				f := newFlock(t, 970, 7)
				all, away := f.boxes, f.boxes[3]
				f.boxes = all[:4]
				f.startAll()
				defer f.stopAll()
				client := f.client()
				defer client.Close()
				f.name(client, c.named)
				f.awaitVoting(client, c.voters...)
				<-time.After(2 * time.Second)
				away.kill(1)
				f.boxes = append(all[:3:3], all[4:]...)
				f.startAll()
				f.name(client, "5,6,7")
				f.awaitVoting(client, 5, 6, 7)
				for _, b := range all[:3] {
					b.kill(2)
				}
				f.boxes = []*box{away, all[6]}
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if err := away.start(ctx); err != nil {
					t.Error(err)
				}
				f.boxes = all
			})
		})
	}
}
