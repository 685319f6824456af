//go:build rig

package disks_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// notice is how long a disk may hang before `cluster health` must report it.
const notice = 10 * time.Second

func TestLeadersDiskHangs(t *testing.T) {
	t.Parallel()
	for _, r := range []role{leader, controller} {
		t.Run(string(r), func(t *testing.T) {
			runInProduction(t, "the disk of a "+string(r)+" hangs", r, func(s *stage) {
				s.setSpeed(hanging, s.sick)
				noticed := time.After(notice)
				s.newClientsWrite()
				s.must(s.load.Pause(waitTimeout)) // Existing clients must get their responses too.
				s.load.Resume()
				<-noticed
				s.healthNames("hangs", s.sick)
				if len(s.said(saysFenced)) == 0 {
					t.Errorf("nobody says %q", saysFenced)
				}
				s.setSpeed(rig.CloudVolume, s.sick)
				s.healthy()
			})
		})
	}
}

// While the disks of most voters hang, no broker can be fenced. The cluster must report why it is stalled, and must
// recover by itself.
func TestMostVotersDisksHang(t *testing.T) {
	t.Parallel()
	for name, whose := range map[string]func(*stage) []*cluster.Node{
		"two":        func(s *stage) []*cluster.Node { return []*cluster.Node{s.sick, s.Others(s.sick.ID)[0]} },
		"all":        func(s *stage) []*cluster.Node { return s.Nodes },
		"only voter": onlyVoter,
	} {
		t.Run(name, func(t *testing.T) {
			runInProduction(t, "disks hang for 20 s: "+name, controller, func(s *stage) {
				nodes := whose(s)
				s.setSpeed(hanging, nodes...)
				over := time.After(20 * time.Second)
				time.Sleep(notice)
				s.healthNames("hangs", nodes...)
				<-over
				s.setSpeed(rig.CloudVolume, nodes...)
				s.newClientsWrite()
				s.must(s.WaitISR(waitTimeout, steady.Name))
				s.nobodySaid(saysDemoted)
			})
		})
	}
}

func onlyVoter(s *stage) []*cluster.Node {
	_, err := s.command("cluster", "config", "set", fmt.Sprint("controller.voters=", s.sick.ID))
	s.must(err)
	s.must(s.Await(waitTimeout, func(ctx context.Context) error {
		voters, err := s.Voters(ctx)
		if err == nil && !slices.Equal(voters, []kafka.BrokerID{s.sick.ID}) {
			return fmt.Errorf("the voters are %v", voters)
		}
		return err
	}))
	return []*cluster.Node{s.sick}
}
