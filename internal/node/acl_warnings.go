package node

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// ineffectiveACLs returns warnings about ACLs that have no effect, because the operator who created them probably
// believes that they protect the cluster.
func ineffectiveACLs(image *meta.Image, mode string) (reasons []string) {
	rules := image.Rules()
	if n := rules.Len(); n > 0 && mode != config.SecurityEnforce {
		next := "`holdfast cluster config set security.mode=enforce` makes them count"
		// Suggest observe mode first, because enforcing at once would lock out clients that lack an ACL.
		if mode == config.SecurityOff {
			next = "Begin with `holdfast cluster config set security.mode=observe`; `holdfast acl report` then shows whom they would refuse"
		}
		reasons = append(reasons, fmt.Sprintf("%d are not enforced, because security.mode is %s: every client may read and write "+
			"everything. %s", n, mode, next))
	}
	if n := rules.Unmatchable(); n > 0 {
		reasons = append(reasons, fmt.Sprintf("%d can match no request; `holdfast acl list` says which, and why", n))
	}
	return reasons
}

// unreadGroups returns a warning if the cluster has ACLs for groups of users, and a listener of this broker accepts
// tokens without reading their groups, or no listener accepts tokens.
func unreadGroups(image *meta.Image, c *config.Broker) []string {
	n, acceptsTokens := image.Rules().ForGroups(), false
	if n == 0 {
		return nil
	}
	for _, l := range c.Listeners {
		login := c.Login(l.Name)
		if !slices.Contains(login.Mechanisms, kafka.OAuthBearer) {
			continue
		}
		if acceptsTokens = true; login.Tokens.GroupsClaim == "" {
			return []string{fmt.Sprintf("%d are for groups of users, but listener %s reads no groups from tokens, so a DENY for a group "+
				"refuses every user with a token: set %s", n, l.Name, config.GroupsClaimKey)}
		}
	}
	if acceptsTokens {
		return nil
	}
	return []string{fmt.Sprintf("%d are for groups of users, but no listener accepts tokens (OAUTHBEARER), which name the groups", n)}
}

// incompleteGroupsWarning names the users who were refused for an incomplete list of groups, or returns "" if there are none.
func incompleteGroupsWarning(refused []access.TokenUser) string {
	const usersShown = 10
	if len(refused) == 0 {
		return ""
	}
	return fmt.Sprintf("a DENY for a group has refused users whose tokens have no complete list of groups: %s. If your provider omits "+
		"the claim for a user in no group, set %s=true", shell.Visible(access.UsersText(refused, usersShown)), config.GroupsOptionalKey)
}
