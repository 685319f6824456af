package controller

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// Limits of access rules. A command that would remove more is given again, until its reply
// says that nothing is left.
const (
	ACLStep      = 1_000   // rules or filters of one command, and rules that it removes
	ACLBroadStep = 10      // filters of one command that look at every rule
	ACLsMax      = 200_000 // of the cluster
	ACLTextMax   = 1_000   // bytes of a name, a principal or a host
	aclStepBytes = 1 << 20 // of text that one command removes
)

// AlterACLs adds access rules and removes those that any of the filters chooses.
type AlterACLs struct {
	Add    []access.Rule
	Remove []access.Filter
}

// ACLResult is the outcome for one rule that was to be added.
type ACLResult struct {
	Code    kafka.ErrorCode
	Message string
}

// check refuses what would keep the controller busy.
func (c AlterACLs) check() error {
	const code = kafka.ErrPolicyViolation
	broad := 0
	for _, f := range c.Remove {
		if f.IsBroad() {
			broad++
		}
	}
	switch {
	case len(c.Add) > ACLStep || len(c.Remove) > ACLStep:
		return refuse(code, "%d access rules and %d filters at once, at most %d", len(c.Add), len(c.Remove), ACLStep)
	case broad > ACLBroadStep:
		return refuse(code, "%d filters without a name and a principal at once, at most %d", broad, ACLBroadStep)
	}
	return nil
}

func (c AlterACLs) decide(d *decision) (Reply, error) {
	if err := d.needLevel(meta.LevelSecurity, "an access rule"); err != nil {
		return Reply{}, err
	}
	if err := c.check(); err != nil {
		return Reply{}, err
	}
	rules := d.image.Rules().Edit()
	reply := Reply{}
	reply.RemovedACLs, reply.MoreACLs = d.removeACLs(rules, c.Remove)
	count := d.image.Rules().Len() - len(reply.RemovedACLs)
	for _, rule := range c.Add {
		result := ACLResult{}
		switch err := d.checkNewACL(rule); {
		case err != nil:
			result.Code, result.Message = err.Code, err.Message
		case !rules.Add(rule): // it is there
		case count >= ACLsMax:
			rules.Remove(rule)
			result.Code = kafka.ErrPolicyViolation
			result.Message = fmt.Sprintf("the cluster has %d access rules, and cannot have more: one for a prefix can replace many", count)
		default:
			count++
			d.emit(&meta.AccessRule{Rule: rule})
		}
		reply.ACLs = append(reply.ACLs, result)
	}
	return reply, nil
}

// removeACLs removes what the filters choose, up to the limits of one command.
func (d *decision) removeACLs(rules *access.Edit, filters []access.Filter) (removed []access.Rule, more bool) {
	text := 0
	for _, f := range filters {
		for rule := range d.image.Rules().Matching(f) {
			if len(removed) == ACLStep || text >= aclStepBytes {
				return removed, true
			}
			if !rules.Remove(rule) {
				continue // another filter chose it, too
			}
			d.emit(&meta.RemoveAccessRule{Rule: rule})
			removed = append(removed, rule)
			text += len(rule.Name) + len(rule.Principal) + len(rule.Host)
		}
	}
	return removed, false
}

// checkNewACL refuses a rule that would not count. One that is stored stays as good as it was.
func (d *decision) checkNewACL(r access.Rule) *Error {
	if err := checkACL(r); err != nil || d.image.Rules().Has(r) {
		return err
	}
	if why := r.WhyIdle(); why != "" {
		return refuse(kafka.ErrInvalidRequest, "the access rule could match no request: %s", why)
	}
	if r.IsForNetwork() {
		return d.needLevel(meta.LevelDeletion, "an access rule for a network")
	}
	return nil
}

// checkACL refuses a rule that says nothing.
func checkACL(r access.Rule) *Error {
	const code = kafka.ErrInvalidRequest
	for _, text := range []struct{ what, value string }{{"name", r.Name}, {"principal", string(r.Principal)}, {"host", r.Host}} {
		switch {
		case text.value == "":
			return refuse(code, "the access rule has no %s; * stands for all names or hosts, and User:* for all users", text.what)
		case len(text.value) > ACLTextMax:
			return refuse(code, "the access rule has a %s of %d bytes, at most %d", text.what, len(text.value), ACLTextMax)
		case !utf8.ValidString(text.value):
			return refuse(code, "the access rule has a %s that is not valid UTF-8", text.what)
		}
	}
	switch {
	case !strings.Contains(string(r.Principal), ":"):
		return refuse(code, "the principal %q has no type: a user's begins with User:", clip(string(r.Principal)))
	case r.Resource == access.Cluster && r.Name != access.ClusterName:
		return refuse(code, "the cluster's name in access rules is %s, not %q", access.ClusterName, clip(r.Name))
	case !r.IsValid():
		return refuse(code, "an access rule needs a kind of resource, a literal or prefixed name, an operation, and to allow or deny it")
	}
	return nil
}
