package plan

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/position"
)

// ReadersOf returns, for each topic, the set of consumer groups and share groups that have an offset in it. It
// finds only groups that the user may describe. `unknown` says why the result may be incomplete.
func ReadersOf(ctx context.Context, cl *kgo.Client, topics []string) (readers map[string]map[string]bool, unknown error) {
	groups, unknown := listGroups(ctx, cl)
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	readers = map[string]map[string]bool{}
	for _, topic := range topics {
		readers[topic] = map[string]bool{}
	}
	for some := range slices.Chunk(groups.Names(), groupsAtOnce) {
		for group, r := range progressOf(ctx, kadm.NewClient(cl), some...) {
			for topic := range r.Committed {
				if readers[topic] != nil {
					readers[topic][group] = true
				}
			}
			unknown = cmp.Or(unknown, offsetsFailure(group, r.Err))
		}
	}
	return readers, unknown
}
