package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/position"
)

// ReadersOf has for each topic the groups of any type that have an offset in it, of those that the user may see.
func ReadersOf(ctx context.Context, adm *kadm.Client, topics []string) (readers map[string]map[string]bool, unknown error) {
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	readers = map[string]map[string]bool{}
	for _, topic := range topics {
		readers[topic] = map[string]bool{}
	}
	groups, err := adm.ListGroups(ctx) // some may be known
	if err != nil {
		unknown = fmt.Errorf("the list of groups: %w", err)
	}
	for some := range slices.Chunk(groups.Groups(), groupsAtOnce) {
		for group, r := range progressOf(ctx, adm, some...) {
			for topic := range r.Committed {
				if readers[topic] != nil {
					readers[topic][group] = true
				}
			}
			if r.Err != nil && !errors.Is(r.Err, kerr.GroupAuthorizationFailed) && !errors.Is(r.Err, kerr.GroupIDNotFound) {
				unknown = cmp.Or(unknown, fmt.Errorf("the offsets of group %q: %w", group, r.Err))
			}
		}
	}
	return readers, unknown
}
