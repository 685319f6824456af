package controller

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// These constants limit ACL commands. If the filters match more ACLs than one command may remove, the caller
// repeats the command until the reply reports that none remain.
const (
	// ACLStep is the maximum number of ACLs that one command adds or removes, and of filters that it has.
	ACLStep      = 1_000
	ACLBroadStep = 10      // ACLBroadStep is the maximum number of filters per command that require a scan of all ACLs.
	ACLsMax      = 200_000 // ACLsMax is the maximum number of ACLs in the cluster.
	ACLTextMax   = 1_000   // ACLTextMax is the maximum length in bytes of an ACL's resource name, principal or host.
	aclStepBytes = 1 << 20 // aclStepBytes limits the total size of the names, principals and hosts that one command removes.
)

// AlterACLs is the command that adds the ACLs in Add and removes every ACL that matches a filter in Remove.
type AlterACLs struct {
	Add    []access.Rule   `json:"Add"`
	Remove []access.Filter `json:"Remove"`
}

// ACLResult is the outcome of adding one ACL.
type ACLResult struct {
	Code    kafka.ErrorCode `json:"Code"`
	Message string          `json:"Message"`
}

// check rejects a command with so many ACLs or filters that processing it would block the controller.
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
		return refuse(code, "%d ACLs and %d filters at once, at most %d", len(c.Add), len(c.Remove), ACLStep)
	case broad > ACLBroadStep:
		return refuse(code, "%d filters without a name and a principal at once, at most %d", broad, ACLBroadStep)
	}
	return nil
}

func (c AlterACLs) decide(d *decision) (Reply, error) {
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
		case !rules.Add(rule): // The ACL already exists.
		case count >= ACLsMax:
			rules.Remove(rule)
			result.Code = kafka.ErrPolicyViolation
			result.Message = fmt.Sprintf("the cluster has %d ACLs, and cannot have more: one for a prefix can replace many", count)
		default:
			count++
			d.emit(&meta.ACL{Rule: rule})
		}
		reply.ACLs = append(reply.ACLs, result)
	}
	return reply, nil
}

// removeACLs removes the ACLs that match the filters, up to the limits of one command. `more` is true if it stopped
// at a limit.
func (d *decision) removeACLs(rules *access.Edit, filters []access.Filter) (removed []access.Rule, more bool) {
	text := 0
	for _, f := range filters {
		for rule := range d.image.Rules().Matching(f) {
			if len(removed) == ACLStep || text >= aclStepBytes {
				return removed, true
			}
			if !rules.Remove(rule) {
				continue // An earlier filter already removed this ACL.
			}
			d.emit(&meta.RemoveACL{Rule: rule})
			removed = append(removed, rule)
			text += len(rule.Name) + len(rule.Principal) + len(rule.Host)
		}
	}
	return removed, false
}

// checkNewACL rejects an ACL that is malformed or would have no effect. An ACL that is already stored only has to
// be well formed.
func (d *decision) checkNewACL(r access.Rule) *Error {
	if err := checkACL(r); err != nil || d.image.Rules().Has(r) {
		return err
	}
	if why := r.WhyUnmatchable(); why != "" {
		return refuse(kafka.ErrInvalidRequest, "the ACL could match no request: %s", why)
	}
	return nil
}

// checkACL rejects an ACL with a missing or malformed field.
func checkACL(r access.Rule) *Error {
	const code = kafka.ErrInvalidRequest
	for _, text := range []struct{ what, value string }{{"name", r.Name}, {"principal", string(r.Principal)}, {"host", r.Host}} {
		switch {
		case text.value == "":
			return refuse(code, "the ACL has no %s; * stands for all names or hosts, and User:* for all users", text.what)
		case len(text.value) > ACLTextMax:
			return refuse(code, "the ACL has a %s of %d bytes, at most %d", text.what, len(text.value), ACLTextMax)
		case !utf8.ValidString(text.value):
			return refuse(code, "the ACL has a %s that is not valid UTF-8", text.what)
		}
	}
	switch {
	case !strings.Contains(string(r.Principal), ":"):
		return refuse(code, "the principal %q has no type: a user's begins with User:, and a group's with Group:",
			clip(string(r.Principal)))
	case r.Resource == access.Cluster && r.Name != access.ClusterName:
		return refuse(code, "the cluster's name in ACLs is %s, not %q", access.ClusterName, clip(r.Name))
	case !r.IsValid():
		return refuse(code, "an ACL needs a kind of resource, a literal or prefixed name, an operation, and to allow or deny it")
	}
	return nil
}
