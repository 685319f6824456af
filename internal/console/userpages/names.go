package userpages

import (
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/security/quota"
)

const userPrefix = "User:"

// nameReader reads the names that were typed into a form. It tells dialog.Name which names exist in the cluster.
type nameReader struct{ r *console.Request }

// userName returns the user that a typed text means. The text may be the user's principal, as in the forms for ACLs.
func userName(typed string, exists func(string) (bool, error)) (string, error) {
	before, rest, isPrincipal := strings.Cut(typed, userPrefix)
	if !isPrincipal || strings.TrimSpace(before) != "" {
		return dialog.Name(typed, exists)
	}
	name, err := dialog.Name(rest, exists)
	if err != nil {
		return "", err
	}
	return dialog.NameOr(typed, name, exists)
}

// hasUser reports whether a user has a password or an ACL.
func (n nameReader) hasUser(name string) (bool, error) {
	return n.hasPrincipal(kafka.Principal(userPrefix + name))
}

func (n nameReader) hasPrincipal(who kafka.Principal) (bool, error) {
	rules, err := accessadmin.FindACLs(n.r.Context(), n.r.Conn.Client, accessadmin.FiltersFor([]kafka.Principal{who})...)
	name, isUser := strings.CutPrefix(string(who), userPrefix)
	if err != nil || len(rules) > 0 || !isUser {
		return len(rules) > 0, err
	}
	mechanisms, err := accessadmin.MechanismsOf(n.r.Context(), n.r.Admin, name)
	return len(mechanisms) > 0, err
}

// principal returns the user or the group of users that an ACL is for, in the syntax of accessadmin.Principals.
func (n nameReader) principal(typed string) (string, error) {
	likely := strings.TrimSpace(typed)
	for _, prefix := range []string{userPrefix, access.GroupPrefix} {
		if rest, has := strings.CutPrefix(likely, prefix); has {
			likely = prefix + strings.TrimSpace(rest)
		}
	}
	return dialog.NameOr(typed, likely, func(name string) (bool, error) {
		who, err := accessadmin.Principals([]string{name})
		if err != nil {
			return false, err
		}
		return n.hasPrincipal(who[0])
	})
}

// quotaName returns the user, client id or address that a quota is for.
func (n nameReader) quotaName(kind, typed string) (string, error) {
	exists := func(name string) (bool, error) {
		entity := kadm.ClientQuotaEntity{{Type: kind, Name: &name}}
		all, err := n.r.Admin.DescribeClientQuotas(n.r.Context(), false, accessadmin.MatchOf(entity))
		if err != nil || len(all) > 0 || kind != quota.TypeUser {
			return len(all) > 0, err
		}
		return n.hasUser(name)
	}
	switch kind {
	case quota.TypeUser:
		return userName(typed, exists)
	case quota.TypeClientID:
		return dialog.Name(typed, exists)
	}
	return strings.TrimSpace(typed), nil
}

// resources returns the names of some resources of one type, which is given as in namesOf.
func (n nameReader) resources(resource string, typed ...string) (names []string, _ error) {
	for _, text := range typed {
		name, err := dialog.Name(text, func(name string) (bool, error) { return n.hasResource(resource, name) })
		if err != nil {
			return nil, err
		}
		names = append(names, name)
	}
	return names, nil
}

// hasResource reports whether a resource whose name has surrounding white space exists, or is named by an ACL.
func (n nameReader) hasResource(resource, name string) (bool, error) {
	ctx := n.r.Context()
	switch resource {
	case "group":
		if is, err := n.hasACL(access.Group, name); is || err != nil {
			return is, err
		}
		s, err := plan.OffsetStateOf(ctx, n.r.Admin, name)
		return s.Exists, err
	case "transactional-id":
		if is, err := n.hasACL(access.TransactionalID, name); is || err != nil {
			return is, err
		}
		all, err := n.r.Admin.DescribeTransactions(ctx, name)
		if err != nil || errors.Is(all[name].Err, kerr.TransactionalIDNotFound) {
			return false, err
		}
		return true, all[name].Err
	case "subject":
		return schemainfo.Registry{Registry: n.r.SlowConn.CallSchemas}.HasSubject(ctx, name)
	}
	return false, nil // The name of a topic cannot contain white space.
}

func (n nameReader) hasACL(resource access.Resource, name string) (bool, error) {
	filter := access.Everything()
	filter.Resource, filter.Name = resource, new(strings.TrimSuffix(name, access.Wildcard))
	rules, err := accessadmin.FindACLs(n.r.Context(), n.r.Conn.Client, filter)
	return len(rules) > 0, err
}
