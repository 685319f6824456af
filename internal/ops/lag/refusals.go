package lag

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// refusedCause returns the cause for a group whose consumers the brokers refuse: its events are the refused heartbeats
// and commits that no accepted one has followed, and its denials are the permissions that current members lack.
// It also has what FindRefused has found.
func (g *Group) refusedCause() (c Cause, ok bool) {
	c = Cause{Reason: ConsumerRefused}
	members := map[string]bool{}
	for _, m := range g.Members {
		members[clienthistory.Clip(m.Member)] = true
	}
	for _, e := range g.eventsWithin(refusalAge, clienthistory.Refused) {
		// Members that have replaced the refused one may be configured differently.
		if e.Request != "" && !e.HasEnded && (members[e.Member] || len(members) == 0 && !g.isOutdatedByProgress(e)) {
			c.Events = append(c.Events, e)
		}
	}
	for _, r := range g.History.Access.Restrictions {
		switch {
		case len(members) > 0:
			r.DeniedTopics = g.topicsNeeded(r)
		case len(c.Events) == 0: // The last consumer may have been retired, or may run as another user next time.
			continue
		}
		if r.IsGroupDenied || len(r.DeniedTopics) > 0 {
			c.denials = append(c.denials, r)
		}
	}
	for _, p := range g.Offsets {
		if slices.ContainsFunc(c.denials, func(r clienthistory.Restriction) bool { return isDenied(r, p.Topic) }) || g.cannotFetch(p) {
			c.Places = append(c.Places, p.TopicPartition)
		}
	}
	c.refusals = g.furtherRefusals(c)
	return c, len(c.Events)+len(c.denials)+len(c.refusals) > 0
}

// isOutdatedByProgress reports whether a refusal has not recurred, while an offset has changed since. A consumer that
// uses assign() may have come back under another client id.
func (g *Group) isOutdatedByProgress(e clienthistory.Event) bool {
	ageMs := int64(g.History.Now - e.Time)
	return ageMs >= stallAge.Milliseconds() && g.has(func(p PartitionLag) bool { return p.UnchangedMs > 0 && p.UnchangedMs < ageMs })
}

func isClient(r clienthistory.Restriction, clientID, host string) bool {
	return r.Host == host && r.ClientID == clienthistory.Clip(clientID)
}

func isDenied(r clienthistory.Restriction, topic string) bool {
	_, found := slices.BinarySearch(r.DeniedTopics, topic)
	return found
}

// topicsNeeded returns the denied topics that the client should be reading: those of which it owns a partition, and
// those that the group subscribes to although nobody owns any. A topic that the group has left needs no permission.
func (g *Group) topicsNeeded(r clienthistory.Restriction) []string {
	isOwned, isOwn := map[string]bool{}, map[string]bool{}
	for _, p := range g.Offsets {
		if p.Member != "" && isDenied(r, p.Topic) {
			isOwned[p.Topic], isOwn[p.Topic] = true, isOwn[p.Topic] || isClient(r, p.Client, p.Host)
		}
	}
	for _, m := range g.Members {
		if isClient(r, m.Client, m.Host) {
			for _, topic := range m.Topics { // In a share group, every subscriber reads.
				isOwn[topic] = true
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(r.DeniedTopics), func(topic string) bool {
		return !isOwn[topic] && (isOwned[topic] || !g.subscribed[topic])
	})
}

func denialSentence(r clienthistory.Restriction) string {
	var resources []string
	if r.IsGroupDenied {
		resources = append(resources, "this group")
	}
	if len(r.DeniedTopics) > 0 {
		resources = append(resources, "topic "+display.SomeNames(r.DeniedTopics))
	}
	return display.Clean(fmt.Sprintf("The ACLs deny %s Read on %s", r.User, strings.Join(resources, " and on ")))
}

func labelOf(r clienthistory.Restriction) string {
	return clienthistory.Client{ClientID: r.ClientID, Host: r.Host}.Label()
}

const grantRemedy = "If the consumer should have access, grant it, or remove the ACL that denies it. Then restart the consumers " +
	"that have stopped."

// refusalRemedies has the advice for the errors that a setting cures.
var refusalRemedies = map[kafka.ErrorCode]string{
	kafka.ErrGroupAuthorizationFailed:           "The consumer's user needs Read on the group. " + grantRemedy,
	kafka.ErrTopicAuthorizationFailed:           "The consumer's user needs Read on its topics. " + grantRemedy,
	kafka.ErrTransactionalIDAuthorizationFailed: "The producer's user needs Write on its transactional id. " + grantRemedy,
	kafka.ErrOffsetMetadataTooLarge: "The metadata that the application commits with an offset exceeds offset.metadata.max.bytes. " +
		"Commit less metadata, or raise that broker setting.",
	kafka.ErrInvalidCommitOffsetSize: "A commit exceeds max.message.bytes of __consumer_offsets, or the coordinator has reached its " +
		"memory limit for offsets, which cluster health reports.",
}

func (x *Explanation) explainRefusedConsumer(c Cause) {
	if len(c.Events) > 0 {
		e := c.Events[0]
		x.Summary = fmt.Sprintf("The brokers have refused the %ss of %s since %s: %s", display.Clean(string(e.Request)), e.Label(),
			time.UnixMilli(int64(e.Since)).UTC().Format(time.RFC3339), e.Code)
		if remedy, ok := refusalRemedies[e.Code]; ok {
			x.Remedy = remedy
		}
	}
	for i, r := range c.denials[:min(len(c.denials), evidenceShown)] {
		if i == 0 && len(c.Events) == 0 {
			x.Summary, x.Remedy = "The brokers refuse "+labelOf(r)+", because its user lacks a permission", grantRemedy
		}
		x.observeDenial(r)
	}
	x.observeRefusals(c.refusals)
}

func (x *Explanation) observeDenial(r clienthistory.Restriction) {
	x.observe("%s. That is the user of %s.", denialSentence(r), labelOf(r))
	x.suggestACLs()
}

// observeAccess adds what the ACLs and quotas say about the consumers of a cause's partitions, or that they were not
// checked. Without an owner, it looks at the members, or else at the consumer that the group has last heard from.
func (x *Explanation) observeAccess(g *Group, c Cause) {
	if g.History == nil {
		return
	}
	access, topics, shown := g.History.Access, map[string]bool{}, 0
	isReading := c.Member != nil || c.Reason == ConsumerBehind
	for _, p := range c.Places {
		topics[p.Topic] = true
	}
	for _, r := range access.Restrictions {
		if c.Member != nil && !isClient(r, c.Member.Client, c.Member.Host) || shown == evidenceShown {
			continue
		}
		r.DeniedTopics = slices.DeleteFunc(slices.Clone(r.DeniedTopics), func(topic string) bool { return !topics[topic] })
		if r.IsGroupDenied || len(r.DeniedTopics) > 0 {
			x.observeDenial(r)
			x.Remedy, shown = grantRemedy, shown+1
		}
		if isReading && len(r.Quotas) > 0 {
			x.observeQuotas(r)
		}
	}
	if g.refusalsUnknown != "" {
		x.observe("%s", g.refusalsUnknown)
	}
	switch {
	case access.HidesACLs:
		x.observe("Whether the brokers refuse the consumers was not checked, because you lack Describe on the cluster.")
	case access.HidesQuotas && isReading:
		x.observe("Whether a quota limits the consumer was not checked, because you lack DescribeConfigs on the cluster.")
	}
}

func (x *Explanation) observeQuotas(r clienthistory.Restriction) {
	for _, q := range r.Quotas {
		x.observe("A quota limits this client of %s: %s=%s.", display.Clean(r.User), display.Clean(q.Name),
			strconv.FormatFloat(q.Limit, 'f', -1, 64))
	}
	x.Remedy = "If the list of quotas shows the consumer as throttled, raise its quota. " + x.Remedy
	x.suggest(shell.Holdfast("quota list"))
}
