package api

// A fetch names no group, so the coordinator never learns that a leader refuses or throttles a consumer. A description
// with the history therefore tests the users of the group's consumers against the ACLs and the quotas.

import (
	"slices"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
	"holdfast/internal/security/quota"
)

// topicsTested limits the topics of one group that are tested against the ACLs.
const topicsTested = 1000

// accessOf returns what restricts the consumers of a group, as far as the client c may see ACLs, quotas and topics.
func (a *API) accessOf(c *Conn, d groupsvc.Described) (result clienthistory.Access) {
	limits, isEnforced := a.o.Quorum.Image().Quotas(), a.settings().Access.Mode == config.SecurityEnforce
	// These depend only on the asker's permissions, and so reveal nothing about the ACLs and quotas.
	result.HidesACLs = !a.sees(c, wire.KeyDescribeACLs, "", "")
	result.HidesQuotas = !a.sees(c, wire.KeyDescribeClientQuotas, "", "")
	var topics []string
	if isEnforced && !result.HidesACLs {
		topics = slices.DeleteFunc(d.Topics[:min(len(d.Topics), topicsTested)], func(topic string) bool {
			return !a.sees(c, wire.KeyOffsetFetch, "Topics", topic)
		})
	}
	for _, s := range d.Senders {
		r := clienthistory.Restriction{ClientID: s.ClientID, Host: s.Host, User: clienthistory.Clip(string(s.Principal))}
		if isEnforced && !result.HidesACLs {
			r.IsGroupDenied = !a.senderMayRead(s, access.Group, d.Group.Group)
			r.DeniedTopics = slices.DeleteFunc(slices.Clone(topics), func(t string) bool { return a.senderMayRead(s, access.Topic, t) })
		}
		if !result.HidesQuotas {
			r.Quotas = fetchQuotas(limits, s)
		}
		if r.IsGroupDenied || len(r.DeniedTopics)+len(r.Quotas) > 0 {
			result.Restrictions = append(result.Restrictions, r)
		}
	}
	return result
}

func (a *API) senderMayRead(s clienthistory.Sender, resource access.Resource, name string) bool {
	return a.allows(access.Request{Principal: s.Principal, Groups: access.UserGroups(s.UserGroups), Host: strings.TrimPrefix(s.Host, "/"),
		Operation: access.Read, Resource: resource, Name: name})
}

// fetchQuotas returns the quotas that can delay the sender's fetches.
func fetchQuotas(limits *quota.Limits, s clienthistory.Sender) (list []clienthistory.Quota) {
	_, user, _ := strings.Cut(string(s.Principal), ":")
	for _, kind := range []quota.Kind{quota.ConsumedBytes, quota.RequestTime} {
		if limit, ok := limits.For(kind, user, s.ClientID); ok {
			list = append(list, clienthistory.Quota{Name: kind.String(), Limit: limit.Rate})
		}
	}
	return list
}
