package accessadmin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/security/access"
	"holdfast/internal/serving/report"
)

const (
	groupDenyRule = "A DENY for a group also refuses every user whose token has no complete list of groups."
	// groupDenyUsersShown is the most users that the warning names.
	groupDenyUsersShown = 50
	// groupDenyTimeout limits the search for those users, so that a broker that hangs does not prevent the DENY.
	groupDenyTimeout = 3 * time.Second
)

// incompleteGroups holds the recent users of all brokers whose token has no complete list of groups.
type incompleteGroups struct {
	users   []access.TokenUser
	unknown string // unknown is a reason why users of the brokers that answered may be missing.
}

func joinIncompleteGroups(all []report.AccessStatus) (joined incompleteGroups) {
	for _, s := range all {
		joined.users = append(joined.users, s.IncompleteGroups.Users...)
		if s.IncompleteGroups.IsCut {
			joined.unknown = fmt.Sprintf("broker %d has more such users than it can list", s.Broker)
		}
	}
	return joined
}

func deniesGroup(r access.Rule) bool {
	return r.Permission == access.Deny && access.IsGroup(r.Principal)
}

// GroupDenyWarning names the users whom the DENY ACLs for groups among the `added` ACLs would refuse, although their
// tokens may not name those groups. It returns "" if there is no such ACL. What cannot be read is called unknown.
func GroupDenyWarning(ctx context.Context, cl *kgo.Client, added []access.Rule, read func(context.Context) (AccessReport, error)) string {
	if !slices.ContainsFunc(added, deniesGroup) {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, groupDenyTimeout)
	defer cancel()
	var r AccessReport
	existing, err := FindACLs(ctx, cl, access.Everything())
	if err == nil {
		r, err = read(ctx)
	}
	if err != nil {
		return fmt.Sprintf("%s Those users are unknown: %s.", groupDenyRule, display.Clean(err.Error()))
	}
	return r.groupDenyText(existing, added)
}

func (r AccessReport) groupDenyText(existing, added []access.Rule) string {
	const among = " Of the users who are connected or have logged in within the last hour, "
	text, unknown, change := groupDenyRule, r.incomplete.unknown, newGroupDeny(existing, added)
	if len(r.Unasked) > 0 {
		unknown = firstReason(r.Unasked)
	}
	refused := slices.DeleteFunc(slices.Clone(r.incomplete.users), func(u access.TokenUser) bool { return !change.takesAccessFrom(u) })
	switch {
	case len(refused) > 0:
		text += fmt.Sprintf(among+"these would lose access: %s. If your provider omits the claim for a user in no group, set %s=true.",
			display.Clean(access.UsersText(refused, groupDenyUsersShown)), config.GroupsOptionalKey)
	case unknown == "":
		text += among + "none would lose a permission that an ACL gives."
	}
	if unknown != "" {
		text += fmt.Sprintf(" Not all users could be checked: %s.", display.Clean(unknown))
	}
	return text
}

// groupDeny holds new DENY ACLs for groups, and all other ACLs.
type groupDeny struct {
	denies, others *access.Rules
	allows         map[kafka.Principal][]access.Rule // allows holds the ALLOW ACLs among the others.
}

func newGroupDeny(existing, added []access.Rule) groupDeny {
	denies, others, allows := access.None().Edit(), access.None().Edit(), map[kafka.Principal][]access.Rule{}
	for i, rule := range slices.Concat(existing, added) {
		if i >= len(existing) && deniesGroup(rule) {
			denies.Add(rule)
		} else if others.Add(rule) && rule.Permission == access.Allow {
			allows[rule.Principal] = append(allows[rule.Principal], rule)
		}
	}
	return groupDeny{denies: denies.Rules(), others: others.Rules(), allows: allows}
}

// takesAccessFrom reports whether the new ACLs refuse the user a request that would otherwise be allowed. If two ACLs
// overlap, both match the name of one of them, so only those names are tried. Brokers do not report which groups a token
// lists, so a user who has some counts as allowed everything.
func (d groupDeny) takesAccessFrom(u access.TokenUser) bool {
	q := access.Request{Principal: u.Principal, Groups: access.NewUserGroups(nil, true), Host: u.Host}
	for _, rule := range slices.Concat(slices.Collect(d.denies.All()), d.allows[u.Principal], d.allows[access.Everybody]) {
		q.Resource, q.Name = rule.Resource, rule.Name
		for q.Operation = access.All + 1; q.Operation <= access.TwoPhaseCommit; q.Operation++ {
			for _, explain := range []func(*access.Rules, access.Request) access.Verdict{(*access.Rules).Explain, explainAsSubject} {
				if explain(d.denies, q).Unlisted && (u.ListsGroups || explain(d.others, q).Allows()) {
					return true
				}
			}
		}
	}
	return false
}

// explainAsSubject decides a request for the subject that q names, or for the value subject of q's topic.
func explainAsSubject(rules *access.Rules, q access.Request) access.Verdict {
	if q.Resource != access.Topic {
		return access.Verdict{}
	}
	subject, isSubject := strings.CutPrefix(q.Name, access.SubjectPrefix)
	if !isSubject {
		subject += "-value"
	}
	q.Name = schema.TopicOf(subject)
	return rules.ExplainSubject(q, subject)
}
