package ops

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/fanout"
)

// severalClusters says that the given addresses do not all lead to one cluster; empty: those that answer
// do. Each such cluster is well by itself, and a client with the same list writes to any of them.
func (a *Conn) severalClusters(ctx context.Context) string {
	seeds := a.Client.SeedBrokers()
	if len(seeds) < 2 {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, DoorAnswerMax)
	defer cancel()
	var wg fanout.Group
	var mu sync.Mutex
	clusters := map[string]string{} // by id: the address of a broker
	for _, seed := range seeds {
		wg.Go(func() {
			q := kmsg.NewPtrMetadataRequest()
			q.Topics = []kmsg.MetadataRequestTopic{}
			answer, err := q.RequestWith(ctx, seed)
			if err != nil || answer.ClusterID == nil || len(answer.Brokers) == 0 {
				return // if it is a member, it is judged as one
			}
			mu.Lock()
			defer mu.Unlock()
			clusters[*answer.ClusterID] = display.Clean(Address(answer.Brokers[0].Host, answer.Brokers[0].Port))
		})
	}
	wg.Wait()
	if len(clusters) < 2 {
		return ""
	}
	return fmt.Sprintf("the given addresses belong to different clusters, and only one of them was checked: %s. Brokers find each "+
		"other only by the setting bootstrap", verdict.Some(slices.Sorted(maps.Values(clusters))))
}
