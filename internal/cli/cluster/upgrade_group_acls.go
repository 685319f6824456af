package cluster

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/platform/units"
	"holdfast/internal/security/access"
)

// pendingGroupACLs returns the part of the upgrade plan that lists the stored ACLs for groups of users, or "" if
// the upgrade makes no such ACL take effect.
func (a *app) pendingGroupACLs(ctx context.Context, l featureLevels) string {
	if l.finalized < int(meta.LevelSecurity) || l.finalized >= int(meta.LevelGroupACLs) || l.newest < int(meta.LevelGroupACLs) {
		return ""
	}
	rules, err := accessadmin.FindACLs(ctx, a.Client, access.Everything())
	if err != nil {
		return fmt.Sprintf("Stored ACLs for groups (Group:NAME) will take effect. Whether the cluster has any is not known: %v", err)
	}
	return groupACLsText(rules)
}

// groupACLsShown is how many ACLs the upgrade plan lists.
const groupACLsShown = 200

func groupACLsText(rules []access.Rule) string {
	rules = slices.DeleteFunc(rules, func(r access.Rule) bool { return !access.IsGroup(r.Principal) || r.WhyUnmatchable() != "" })
	if len(rules) == 0 {
		return ""
	}
	text := fmt.Sprintf("%s nobody today, and will take effect:",
		units.PluralAs(len(rules), "stored ACL for groups matches", "stored ACLs for groups match"))
	for _, r := range rules[:min(len(rules), groupACLsShown)] {
		text += "\n  - " + r.String()
	}
	if more := len(rules) - groupACLsShown; more > 0 {
		text += fmt.Sprintf("\n  - and %d more, which `holdfast acl list` shows", more)
	}
	if slices.ContainsFunc(rules, func(r access.Rule) bool { return r.Permission == access.Deny }) {
		text += "\nA DENY for a group also refuses every user whose token has no complete list of groups. " +
			"Set " + config.GroupsClaimKey + " on all brokers first."
	}
	return text + "\nTo keep an ACL from taking effect, delete it with `holdfast acl delete Group:NAME`."
}
