package login

import (
	"strings"

	"holdfast/internal/security/access"
)

// groupsOf returns the groups that a token lists in the named claim. The list is complete only if the token clearly
// says so, because a group that is overlooked would escape its DENY ACLs. In particular, the list is incomplete if
// the broker has no name for the claim, or if the token lacks a claim that is not optional.
func groupsOf(claims map[string]any, name string, isOptional bool) access.UserGroups {
	var names []string
	incomplete := refersElsewhere(claims, name)
	switch value := claimAt(claims, name).(type) {
	case []any:
		for _, item := range value {
			group, isText := item.(string)
			names, incomplete = append(names, group), incomplete || !isText
		}
	case string:
		// Some providers write a list of one group as a string. Others join several groups into one string, or
		// write the list's brackets and quotes into the string.
		names, incomplete = []string{value}, incomplete || strings.ContainsAny(value, ",;| \t\r\n[]{}\"")
	case missingClaim:
		// Entra ID can put groups into another claim, but always reports too many groups under the name "groups".
		incomplete = incomplete || !isOptional || refersElsewhere(claims, "groups")
	default:
		incomplete = true
	}
	return access.NewUserGroups(names, incomplete)
}

// missingClaim stands for a claim that a token omits, as opposed to a claim that is null or malformed.
type missingClaim struct{}

// claimAt returns the claim with the given name. If there is none, dots in the name separate the keys of nested
// objects, as in Keycloak's realm_access.roles. The result is missingClaim if a key is absent, and nil if the name is
// empty or leads into a value that is not an object.
func claimAt(claims map[string]any, name string) any {
	if name == "" || claims == nil {
		return nil
	}
	if value, has := claims[name]; has {
		return value
	}
	outer, rest, _ := strings.Cut(name, ".")
	if _, has := claims[outer]; !has {
		return missingClaim{}
	}
	inner, _ := claims[outer].(map[string]any)
	return claimAt(inner, rest)
}

// refersElsewhere reports whether the token says that the claim's values have to be fetched from another place.
// OpenID Connect lists such aggregated and distributed claims in _claim_names. Microsoft Entra ID does that, or sets
// hasgroups, for a user with more groups than fit into a token.
func refersElsewhere(claims map[string]any, name string) bool {
	elsewhere, _ := claims["_claim_names"].(map[string]any)
	outer, _, _ := strings.Cut(name, ".")
	overage := claims["hasgroups"]
	return elsewhere[name] != nil || elsewhere[outer] != nil || name == "groups" && overage != nil && overage != false
}
