package security

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/security/quota"
)

// stage is a kind of change in `user apply`. Stages run in the order of their constants, so that an interrupted run
// allows nothing that neither the old nor the new ACLs allow, and a new user can log in only once all its limits
// are in place. ACLs come before quotas because on an open cluster only ACL changes need an administrator, so a run
// by anyone else fails before it changes anything.
type stage uint8

const (
	addDeny stage = iota
	addAllow
	setQuota
	removeAllow
	removeDeny
	removeQuota
	setPassword
	removePassword
	stages
)

func (s stage) removes() bool { return s >= removeAllow && s != setPassword }

// change is one difference between the files and the cluster, and the result of applying it.
type change struct {
	of    *subject
	stage stage
	text  string
	verb  string // "create", "alter" or "delete"; empty for a change that cannot be made

	rule       access.Rule
	quota      kadm.AlterClientQuotaOp
	mechanisms []kadm.ScramMechanism
	password   foundPassword

	done    bool
	refusal error
}

// currentState holds the ACLs, quotas and SCRAM mechanisms that the cluster has before `user apply`.
type currentState struct {
	rules      map[kafka.Principal][]access.Rule
	quotas     map[quota.Entity]quota.Values
	mechanisms map[string][]kadm.ScramMechanism
}

// knowsUser reports whether the cluster has a password, an ACL or a quota for the user.
func (c currentState) knowsUser(s *subject) bool {
	return len(c.mechanisms[s.name()]) > 0 || len(c.rules[s.principal()]) > 0 || c.quotas[s.entity] != quota.Values{}
}

// planner compares the files with the cluster and collects the changes to make.
type planner struct {
	has       currentState
	o         applyOptions
	passwords passwordStore
	// defaultMechanism returns the SCRAM mechanism of a new user for whom the files name none.
	defaultMechanism func() kadm.ScramMechanism

	changes   []*change
	unpruned  []*change // unpruned holds the removals that were skipped because --prune is not set.
	unchecked int       // unchecked counts the existing passwords that are kept, and may differ from those in the files.
	// passwordless holds the users that have a password neither in the files nor in the cluster.
	passwordless []*subject
	// unsettable holds the declared mechanisms that the cluster lacks, and for which the files have no password.
	unsettable []*change
}

func (p *planner) add(c change) {
	if c.stage.removes() && !p.o.prune {
		p.unpruned = append(p.unpruned, &c)
		return
	}
	p.changes = append(p.changes, &c)
}

func (p *planner) plan(subjects []*subject) error {
	for _, s := range subjects {
		if s.group != "" {
			p.planRules(s)
			continue
		}
		if s.login != nil {
			if err := p.planLogin(s); err != nil {
				return err
			}
		} else if s.isUser && s.name() != "*" && len(p.has.mechanisms[s.name()]) == 0 {
			p.passwordless = append(p.passwordless, s)
		}
		if s.isUser {
			p.planRules(s)
		}
		p.planQuotas(s)
	}
	return nil
}

func (p *planner) planRules(s *subject) {
	has := p.has.rules[s.principal()]
	for _, r := range lacking(s.rules, has) {
		c := change{of: s, stage: addAllow, verb: "create", text: ruleText(r), rule: r}
		if r.Permission == access.Deny {
			c.stage = addDeny
		}
		p.add(c)
	}
	for _, r := range lacking(has, s.rules) {
		c := change{of: s, stage: removeAllow, verb: "delete", text: ruleText(r), rule: r}
		if r.Permission == access.Deny {
			c.stage = removeDeny
		}
		p.add(c)
	}
}

// lacking returns the elements of `items` that are not in `others`, without duplicates.
func lacking[T comparable](items, others []T) (list []T) {
	seen := map[T]bool{}
	for _, item := range others {
		seen[item] = true
	}
	for _, item := range items {
		if !seen[item] {
			seen[item], list = true, append(list, item)
		}
	}
	return list
}

func (p *planner) planQuotas(s *subject) {
	for _, kind := range quota.Kinds() {
		key, old, want := kind.String(), p.has.quotas[s.entity][kind], s.quotas[kind]
		c := change{of: s, stage: setQuota, quota: kadm.AlterClientQuotaOp{Key: key, Value: want, Remove: want == 0}}
		switch {
		case old == want:
			continue
		case want == 0:
			c.stage, c.verb, c.text = removeQuota, "delete", key+" "+accessadmin.AmountText(key, old)
		case old == 0:
			c.verb, c.text = "create", key+" "+accessadmin.AmountText(key, want)
		default:
			c.verb, c.text = "alter", fmt.Sprintf("%s %s -> %s", key, accessadmin.AmountText(key, old), accessadmin.AmountText(key, want))
		}
		p.add(c)
	}
}

// planLogin plans the changes to a user's SCRAM credentials. It replaces an existing password only with
// --set-passwords, because brokers cannot tell whether it matches the file's.
func (p *planner) planLogin(s *subject) error {
	has, want := p.has.mechanisms[s.name()], s.login.mechanisms
	switch {
	case len(want) > 0:
	case len(has) > 0:
		want = has
	default:
		want = []kadm.ScramMechanism{p.defaultMechanism()}
	}
	missing, extra := lacking(want, has), lacking(has, want)
	if s.login.origin == nil && len(missing) > 0 && !p.o.check { // Nothing is pruned, because the user could then not log in.
		text := passwordText(missing) + "; add password_file or password_env"
		if len(has) > 0 {
			text += ", and use --set-passwords"
		}
		p.unsettable = append(p.unsettable, &change{of: s, stage: setPassword, text: text})
		return nil
	}
	if len(extra) > 0 {
		p.add(change{of: s, stage: removePassword, verb: "delete", text: passwordText(extra), mechanisms: extra})
	}
	if p.o.check || s.login.origin == nil { // No password is read, so a check needs no access to them.
		if len(missing) > 0 {
			p.add(change{of: s, stage: setPassword, verb: "create", text: passwordText(missing)})
		}
		return nil
	}
	if !p.o.prune { // Mechanisms that are not pruned get the new password too, so that the old one stops working.
		want = slices.Concat(want, extra)
	}
	found, err := foundPassword{}, errNoPassword
	if len(has) == 0 || p.o.setPasswords {
		found, err = s.login.origin.read(p.passwords, len(has) == 0)
	}
	switch {
	case errors.Is(err, errNoPassword) && len(missing) > 0:
		return s.at.Errorf("%s has no %s: --set-passwords sets the one of the file, for every mechanism", s, passwordText(missing))
	case errors.Is(err, errNoPassword):
		p.unchecked++
		return nil
	case err != nil:
		return err
	}
	c := change{of: s, stage: setPassword, verb: "alter", text: passwordText(want), mechanisms: want, password: found}
	if len(has) == 0 {
		c.verb = "create"
	}
	if found.saveTo != "" {
		c.text += ", random, in " + found.saveTo
	}
	p.add(c)
	return nil
}

func passwordText(mechanisms []kadm.ScramMechanism) string {
	return "password for " + strings.Join(accessadmin.MechanismNames(mechanisms), " and ")
}
