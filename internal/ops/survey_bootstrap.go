package ops

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/fanout"
)

// severalClusters returns a warning if the bootstrap addresses that respond belong to more than one cluster, and ""
// otherwise. Each such cluster looks healthy by itself, but a client with this bootstrap list could write to any of
// them.
func (a *Conn) severalClusters(ctx context.Context) string {
	seeds := a.Client.SeedBrokers()
	if len(seeds) < 2 {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, DoorAnswerMax)
	defer cancel()
	var wg fanout.Group
	var mu sync.Mutex
	clusters := map[string]string{} // clusters maps each cluster id to the address of one of its brokers.
	for _, seed := range seeds {
		wg.Go(func() {
			q := kmsg.NewPtrMetadataRequest()
			q.Topics = []kmsg.MetadataRequestTopic{}
			answer, err := q.RequestWith(ctx, seed)
			if err != nil || answer.ClusterID == nil || len(answer.Brokers) == 0 {
				return // If this address belongs to a member, the health check reports it anyway.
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
		"other only by the setting bootstrap", healthcheck.ListNames(slices.Sorted(maps.Values(clusters))))
}
