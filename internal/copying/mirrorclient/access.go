package mirrorclient

import (
	"cmp"
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/mirrorsource"
)

// Access returns the source's ACLs, SCRAM users, quotas and security settings. It implements mirrorsvc.Source.
func (s *Source) Access(ctx context.Context) (a mirrorsource.Access, err error) {
	a.ACLs, a.Open, a.ACLsError = s.acls(ctx)
	a.Broker = s.brokerSettings(ctx)
	a.Users, a.UsersError = s.users(ctx)
	a.Quotas, a.QuotasError = s.quotas(ctx)
	a.Unreadable, err = s.unreadable(ctx)
	return a, cmp.Or(ctx.Err(), err)
}

// unreadable returns the topics that the link's user may describe but not read. The result is empty for sources
// before Kafka 2.3, which do not report authorized operations.
func (s *Source) unreadable(ctx context.Context) (names []string, _ error) {
	q := kmsg.NewPtrMetadataRequest()
	q.IncludeTopicAuthorizedOperations = true
	answer, err := q.RequestWith(ctx, s.client)
	if err != nil {
		return nil, failure("ask the source what the link's user may do", err)
	}
	for _, t := range answer.Topics {
		if may := t.AuthorizedOperations; t.Topic != nil && may > 0 && may&(1<<kmsg.ACLOperationRead) == 0 {
			names = append(names, *t.Topic)
		}
	}
	return names, nil
}

func (s *Source) acls(ctx context.Context) (list []mirrorsource.ACL, open bool, _ *mirrorsource.Error) {
	const what = "ask the source for its ACLs"
	q := kmsg.NewPtrDescribeACLsRequest()
	q.ResourceType, q.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	q.Operation, q.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	answer, err := q.RequestWith(ctx, s.client)
	switch {
	case err != nil:
		return nil, false, failure(what, err)
	case answer.ErrorCode == kerr.SecurityDisabled.Code:
		return nil, true, nil
	}
	for _, r := range answer.Resources {
		for _, x := range r.ACLs {
			list = append(list, mirrorsource.ACL{Resource: int8(r.ResourceType), Name: r.ResourceName, Pattern: int8(r.ResourcePatternType),
				Principal: x.Principal, Host: x.Host, Operation: int8(x.Operation), Permission: int8(x.PermissionType)})
		}
	}
	return list, false, refusal(what, answer.ErrorCode)
}

// brokerSettings returns the configs that pass mirrorsource.IsComparedKey from one source broker, or nil if the request
// fails.
func (s *Source) brokerSettings(ctx context.Context) map[string]string {
	brokers := kmsg.NewPtrMetadataRequest()
	brokers.Topics = []kmsg.MetadataRequestTopic{}
	cluster, err := brokers.RequestWith(ctx, s.client)
	if err != nil || len(cluster.Brokers) == 0 {
		return nil
	}
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker,
		ResourceName: strconv.Itoa(int(cluster.Brokers[0].NodeID))}}
	answer, err := q.RequestWith(ctx, s.client)
	if err != nil || len(answer.Resources) == 0 || answer.Resources[0].ErrorCode != 0 {
		return nil
	}
	settings := map[string]string{}
	for _, c := range answer.Resources[0].Configs {
		switch {
		case !mirrorsource.IsComparedKey(c.Name):
		case c.IsSensitive:
			settings[c.Name] = mirrorsource.Hidden
		case c.Value != nil:
			settings[c.Name] = *c.Value
		}
	}
	return settings
}

func (s *Source) users(ctx context.Context) (names []string, _ *mirrorsource.Error) {
	const what = "ask the source for its users"
	q := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	// An empty list means all users, as null does. Null is avoided because Kafka 4.4 throws an exception, and never
	// responds, when it has to refuse a request with null.
	q.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{}
	answer, err := q.RequestWith(ctx, s.client)
	if err != nil {
		return nil, failure(what, err)
	}
	for _, r := range answer.Results {
		names = append(names, r.User)
	}
	return names, refusal(what, answer.ErrorCode)
}

func (s *Source) quotas(ctx context.Context) (list []mirrorsource.Quota, _ *mirrorsource.Error) {
	const what = "ask the source for its quotas"
	answer, err := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(ctx, s.client)
	if err != nil {
		return nil, failure(what, err)
	}
	for _, e := range answer.Entries {
		q := mirrorsource.Quota{Entity: map[string]*string{}, Values: map[string]float64{}}
		for _, part := range e.Entity {
			q.Entity[part.Type] = part.Name
		}
		for _, v := range e.Values {
			q.Values[v.Key] = v.Value
		}
		list = append(list, q)
	}
	return list, refusal(what, answer.ErrorCode)
}
