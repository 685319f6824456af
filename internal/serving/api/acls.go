package api

import (
	"context"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
)

// aclRefusal is why a request about access rules is refused as a whole; the code is ErrNone
// where it is not.
func (a *API) aclRefusal(c *Conn, key kafka.APIKey) (code kafka.ErrorCode, why string) {
	switch {
	case !a.may(c, key, "", ""):
		return kafka.ErrClusterAuthorizationFailed, needs(c, key, "", "")
	case a.o.Quorum.Image().FeatureLevel() < meta.LevelSecurity:
		return kafka.ErrSecurityDisabled, "the cluster has no access rules yet: when every broker runs this version, " +
			"run `holdfast cluster upgrade`"
	}
	return kafka.ErrNone, ""
}

// aclFilter is a filter as both requests that have one send it.
func aclFilter(f wire.DeleteACLsRequestFilter) access.Filter {
	return access.Filter{Resource: access.Resource(f.ResourceType), Pattern: access.Pattern(f.ResourcePatternType), Name: f.ResourceName,
		Principal: (*kafka.Principal)(f.Principal), Host: f.Host, Operation: access.Operation(f.Operation),
		Permission: access.Permission(f.PermissionType)}
}

// addACLs adds rules in as many steps as it takes, and tells what became of each.
func (a *API) addACLs(ctx context.Context, r *Request, rules []access.Rule) []controller.ACLResult {
	results := make([]controller.ACLResult, 0, len(rules))
	for len(rules) > 0 {
		step := rules[:min(len(rules), controller.ACLStep)]
		rules = rules[len(step):]
		reply, err := a.submitFor(ctx, r, controller.AlterACLs{Add: step})
		for i := range step {
			if err != nil {
				results = append(results, controller.ACLResult{Code: codeOf(err), Message: err.Error()})
				continue
			}
			results = append(results, reply.ACLs[i])
		}
	}
	return results
}

// removeACLs removes what filters choose, in as many steps as it takes. found is called for
// each filter and each rule that it chose. An error says that rules may be left.
func (a *API) removeACLs(ctx context.Context, r *Request, filters []access.Filter,
	found func(filter int, rule access.Rule)) error {
	for first := 0; first < len(filters); {
		step := filters[first : first+aclStep(filters[first:])]
		for more := true; more; {
			reply, err := a.submitFor(ctx, r, controller.AlterACLs{Remove: step})
			if err != nil {
				return err
			}
			for _, rule := range reply.RemovedACLs {
				for i, f := range step {
					if f.Matches(rule) {
						found(first+i, rule)
					}
				}
			}
			more = reply.MoreACLs
		}
		first += len(step)
	}
	return nil
}

// aclStep is how many of the filters one command takes.
func aclStep(filters []access.Filter) (n int) {
	broad := 0
	for n < min(len(filters), controller.ACLStep) {
		if filters[n].IsBroad() {
			if broad++; broad > controller.ACLBroadStep {
				break
			}
		}
		n++
	}
	return n
}
