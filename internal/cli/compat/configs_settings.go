package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/display"
)

// resourceKinds maps each entity kind that has configs to its resource type, and to the config source of values set
// on the entity itself.
var resourceKinds = map[string]struct {
	resource kmsg.ConfigResourceType
	own      kmsg.ConfigSource
}{
	"topic":  {kmsg.ConfigResourceTypeTopic, kmsg.ConfigSourceDynamicTopicConfig},
	"broker": {kmsg.ConfigResourceTypeBroker, kmsg.ConfigSourceDynamicBrokerConfig},
	"group":  {kmsg.ConfigResourceTypeGroupConfig, sourceGroup},
}

// sourceGroup is the config source that Kafka prints as DYNAMIC_GROUP_CONFIG.
const sourceGroup kmsg.ConfigSource = 8

type setting = kmsg.DescribeConfigsResponseResourceConfig

func (c *configsCall) alterSettings(ctx context.Context, e entity) error {
	type change = kmsg.IncrementalAlterConfigsRequestResourceConfig
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: resourceKinds[e.kind].resource, ResourceName: e.name}
	for _, key := range c.deleted {
		resource.Configs = append(resource.Configs, change{Name: key, Op: kmsg.IncrementalAlterConfigOpDelete})
	}
	for _, key := range slices.Sorted(maps.Keys(c.added)) {
		resource.Configs = append(resource.Configs, change{Name: key, Op: kmsg.IncrementalAlterConfigOpSet, Value: new(c.added[key])})
	}
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = append(q.Resources, resource)
	// An unknown topic is reported through `refused`, because its error code is retriable and would be retried for
	// a minute.
	var refused error
	err := c.retry(ctx, func(ctx context.Context) error {
		answer, err := q.RequestWith(ctx, cancelableRequestor{c.client})
		if err != nil {
			return err
		}
		for _, r := range answer.Resources {
			err = cmp.Or(err, errorForCode(r.ErrorCode, r.ErrorMessage))
		}
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			refused, err = err, nil
		}
		return err
	})
	return cmp.Or(err, refused)
}

// namesOfKind lists the names of all topics, brokers or groups. For brokers it adds "", which stands for the
// cluster-wide defaults.
func (c *configsCall) namesOfKind(ctx context.Context, m *kmsg.MetadataResponse, kind string) (names []string, _ error) {
	switch kind {
	case "topic":
		return slices.Sorted(slices.Values(namesOf(m.Topics))), nil
	case "broker":
		for _, b := range m.Brokers {
			names = append(names, fmt.Sprint(b.NodeID))
		}
		slices.Sort(names)
		return append(names, ""), nil
	}
	groups, err := c.listGroups(ctx, kmsg.NewPtrListGroupsRequest())
	if err != nil {
		return nil, err
	}
	for _, g := range groups {
		names = append(names, g.Group)
	}
	// Also list config resources, because a group may have configs before it exists.
	q := kmsg.NewPtrListConfigResourcesRequest()
	q.ResourceTypes = append(q.ResourceTypes, int8(kmsg.ConfigResourceTypeGroupConfig))
	err = c.retry(ctx, func(ctx context.Context) error {
		answer, err := q.RequestWith(ctx, cancelableRequestor{c.client})
		if err != nil {
			return err
		}
		for _, r := range answer.ConfigResources {
			names = append(names, r.Name)
		}
		return errorForCode(answer.ErrorCode, nil)
	})
	slices.Sort(names)
	return slices.Compact(names), err
}

func (c *configsCall) describeSettings(ctx context.Context, m *kmsg.MetadataResponse, e entity) error {
	names, err := c.namesOfKind(ctx, m, e.kind)
	switch {
	case e.isAll():
	case slices.Contains(names, e.name), c.line.Has("all") && e.kind == "group", errors.Is(err, kerr.ClusterAuthorizationFailed):
		names, err = []string{e.name}, nil
	case err == nil && c.line.Has("all"):
		return fmt.Errorf("%s %q does not exist, or is hidden from this user", e.kind, e.name)
	case err == nil:
		return c.print("The %s '%s' doesn't exist and doesn't have dynamic config.\n", e.kind, display.Clean(e.name))
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := c.showSettings(ctx, e.kind, name); err != nil {
			return err
		}
	}
	return nil
}

func (c *configsCall) showSettings(ctx context.Context, kind, name string) error {
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.IncludeSynonyms = true
	q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: resourceKinds[kind].resource, ResourceName: name}}
	var settings []setting
	err := c.retry(ctx, func(ctx context.Context) error {
		answer, err := q.RequestWith(ctx, cancelableRequestor{c.client})
		if err != nil {
			return err
		}
		for _, r := range answer.Resources {
			settings, err = r.Configs, cmp.Or(err, errorForCode(r.ErrorCode, r.ErrorMessage))
		}
		return err
	})
	if err != nil {
		return err
	}
	scope, whose, own := "Dynamic", kind+" "+display.Clean(name), resourceKinds[kind].own
	if name == "" {
		scope, whose, own = "Default", "brokers in the cluster", kmsg.ConfigSourceDynamicDefaultBrokerConfig
	} else if c.line.Has("all") {
		scope = "All"
	}
	slices.SortFunc(settings, func(a, b setting) int { return strings.Compare(a.Name, b.Name) })
	var lines strings.Builder
	for _, s := range settings {
		if s.Source == own || c.line.Has("all") {
			lines.WriteString(settingLine(s))
		}
	}
	return c.print("%s configs for %s are:\n%s", scope, whose, &lines)
}

func settingLine(s setting) string {
	var synonyms []string
	for _, other := range s.ConfigSynonyms {
		source := other.Source.String()
		if other.Source == sourceGroup {
			source = "DYNAMIC_GROUP_CONFIG"
		}
		synonyms = append(synonyms, fmt.Sprintf("%s:%s=%s", source, other.Name, orNull(other.Value)))
	}
	return fmt.Sprintf("  %s=%s sensitive=%t synonyms={%s}\n", s.Name, orNull(s.Value), s.IsSensitive, strings.Join(synonyms, ", "))
}

func orNull(text *string) string {
	if text == nil {
		return "null"
	}
	return display.Clean(*text)
}
