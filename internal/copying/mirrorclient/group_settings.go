package mirrorclient

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/mirrorsource"
)

// GroupsWithSettings returns the names of the groups that have config overrides at the source. It implements
// mirrorsvc.Source.
func (s *Source) GroupsWithSettings(ctx context.Context) (names []string, _ error) {
	const what = "ask the source which groups have settings"
	q := kmsg.NewPtrListConfigResourcesRequest()
	q.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeGroupConfig)}
	answer, err := q.RequestWith(ctx, s.client)
	if err != nil {
		return nil, failure(what, err)
	}
	if refused := refusal(what, answer.ErrorCode); refused != nil {
		return nil, refused
	}
	if answer.Version == 0 { // Version 0 of this request lists client metrics resources instead of groups.
		return nil, mirrorsource.Errorf(mirrorsource.Failed, "%s: only Kafka 4.1 and later tell that", what)
	}
	for _, r := range answer.ConfigResources {
		names = append(names, r.Name)
	}
	return names, nil
}

// GroupSettings returns the config overrides of the named groups, or an error per group. It implements
// mirrorsvc.Source.
func (s *Source) GroupSettings(ctx context.Context, names []string) map[string]mirrorsource.GroupSettings {
	const what = "ask the source for the group's settings"
	all := map[string]mirrorsource.GroupSettings{}
	for some := range slices.Chunk(names, settingsAtOnce) {
		q := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range some {
			all[name] = mirrorsource.GroupSettings{Error: mirrorsource.Errorf(mirrorsource.Failed, "%s: it has not answered", what)}
			q.Resources = append(q.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig,
				ResourceName: name})
		}
		answer, err := q.RequestWith(ctx, s.client)
		for i := 0; err == nil && i < len(answer.Resources); i++ {
			if r := &answer.Resources[i]; slices.Contains(some, r.ResourceName) {
				all[r.ResourceName] = mirrorsource.GroupSettings{Values: ownSettings(r), Error: refusal(what, r.ErrorCode)}
			}
		}
	}
	return all
}

func ownSettings(r *kmsg.DescribeConfigsResponseResource) map[string]string {
	own := map[string]string{}
	for _, c := range r.Configs {
		if c.Value != nil && c.Source == kmsg.ConfigSourceGroupConfig {
			own[c.Name] = *c.Value
		}
	}
	return own
}
