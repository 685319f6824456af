package cluster_test

import (
	"context"
	"testing"
	"time"

	"holdfast/tests/harness/brokertest"
)

// None of the voters that a returning broker knows is running any more. The broker must rejoin through a new voter
// in its bootstrap list.
func TestVoters_AllChangedWhileABrokerWasAway(t *testing.T) {
	for name, c := range map[string]struct {
		named  string
		voters []int32
	}{"an observer": {"1,2,3", []int32{1, 2, 3}}, "a voter": {"1,2,4", []int32{1, 2, 4}}, "an observer of one": {"1", []int32{1}}} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				f := brokertest.New(t, brokertest.Options{Brokers: 7, Seed: 970})
				all, away := f.Brokers, f.Brokers[3]
				f.Brokers = all[:4]
				f.StartAll()
				client := f.Client()
				f.SetVoters(client, c.named)
				f.AwaitVoterIDs(client, c.voters...)
				<-time.After(2 * time.Second)
				away.Kill(1)
				f.Brokers = append(all[:3:3], all[4:]...)
				f.StartAll()
				f.SetVoters(client, "5,6,7")
				f.AwaitVoterIDs(client, 5, 6, 7)
				for _, b := range all[:3] {
					b.Kill(2)
				}
				f.Brokers = []*brokertest.Broker{away, all[6]}
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if err := away.Start(ctx); err != nil {
					t.Error(err)
				}
				f.Brokers = all
			})
		})
	}
}
