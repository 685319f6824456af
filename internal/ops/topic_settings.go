package ops

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/policy"
	"holdfast/internal/protocol/wire"
)

// AlterTopicsNow is like kadm's AlterTopicConfigs, but a removed setting does not stay in force, even if records
// expire without it.
func AlterTopicsNow(ctx context.Context, cl *kgo.Client, changes []kadm.AlterConfig, topics ...string) (kadm.AlterConfigsResponses, error) {
	operations := map[kadm.IncrementalOp]kmsg.IncrementalAlterConfigOp{
		kadm.SetConfig: kmsg.IncrementalAlterConfigOpSet, kadm.DeleteConfig: kmsg.IncrementalAlterConfigOpDelete,
		kadm.AppendConfig: kmsg.IncrementalAlterConfigOpAppend, kadm.SubtractConfig: kmsg.IncrementalAlterConfigOpSubtract}
	var configs []kmsg.IncrementalAlterConfigsRequestResourceConfig
	for _, c := range changes {
		configs = append(configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: c.Name, Op: operations[c.Op], Value: c.Value})
	}
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	for _, name := range topics {
		r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, Configs: configs}
		r.UnknownTags.Set(wire.RemoveNowTag, []byte{1})
		q.Resources = append(q.Resources, r)
	}
	answer, err := q.RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}
	var results kadm.AlterConfigsResponses
	for _, r := range answer.Resources {
		result := kadm.AlterConfigsResponse{Name: r.ResourceName, Err: kerr.ErrorForCode(r.ErrorCode)}
		if r.ErrorMessage != nil {
			result.ErrMessage = *r.ErrorMessage
		}
		results = append(results, result)
	}
	return results, nil
}

// withRemovedNames adds the names under which DescribeConfigs reports these topic settings after their removal.
func withRemovedNames(keys []string) []string {
	names := slices.Clone(keys)
	for _, key := range keys {
		if policy.MayOutlastRemoval(key) {
			names = append(names, policy.RemovedPrefix+key)
		}
	}
	return names
}

// configsInForce returns a topic's described settings, with each removed setting in the place of its default.
func configsInForce(described []kmsg.DescribeConfigsResponseResourceConfig) (list []kadm.Config) {
	for _, c := range described { // Brokers list the removed settings last.
		key, isRemoved := strings.CutPrefix(c.Name, policy.RemovedPrefix)
		if isRemoved {
			list = slices.DeleteFunc(list, func(x kadm.Config) bool { return x.Key == key })
		}
		list = append(list, kadm.Config{Key: key, Value: c.Value, Source: c.Source})
	}
	return list
}
