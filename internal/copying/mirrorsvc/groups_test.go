package mirrorsvc

import (
	"fmt"
	"slices"
	"testing"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

func TestAtCoordinators_FollowsACoordinatorThatMoves(t *testing.T) {
	groups := make([]mirrorsource.Group, 4*groupsAtOnce)
	for i := range groups {
		groups[i].Name = fmt.Sprint("job-", i)
	}
	for name, c := range map[string]struct {
		// movesAt reports whether the coordinator changes while the batch with that number is under way.
		movesAt func(batch int) bool
		asked   []kafka.BrokerID
		failed  int
	}{
		"once":    {func(batch int) bool { return batch == 2 }, []kafka.BrokerID{1, 1, 2, 2, 2}, 0},
		"forever": {func(int) bool { return true }, []kafka.BrokerID{1, 2, 3, 4, 5, 5, 5, 5}, len(groups)},
	} {
		coordinator, failed := kafka.BrokerID(1), 0
		var asked []kafka.BrokerID
		results := atCoordinators(groups, func(string) kafka.BrokerID { return coordinator },
			func(to kafka.BrokerID, batch []mirrorsource.Group) []mirrorcall.CommitResult {
				asked = append(asked, to)
				if c.movesAt(len(asked)) {
					coordinator++
				}
				if to != coordinator {
					return failedCommits(batch, mirrorsource.Errorf(mirrorsource.Failed, "not the coordinator"))
				}
				return failedCommits(batch, nil)
			})
		for i, result := range results {
			if result.Group != groups[i].Name {
				t.Fatalf("%s: result %d is for %q, want %q", name, i, result.Group, groups[i].Name)
			}
			if result.Error != nil {
				failed++
			}
		}
		if !slices.Equal(asked, c.asked) || failed != c.failed {
			t.Errorf("%s: asked the brokers %v, and %d groups failed; want %v and %d", name, asked, failed, c.asked, c.failed)
		}
	}
}
