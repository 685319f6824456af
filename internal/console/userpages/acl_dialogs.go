package userpages

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// operations lists the operations that the form of an ACL offers.
var operations = []string{"read", "write", "describe", "create", "delete", "alter", "describe-configs", "alter-configs", "all"}

// aclList is a set of ACLs as a plan shows it. Lines holds the first lines, and More counts the others.
type aclList struct {
	Lines []accessadmin.ACLLine
	More  int
	rules []access.Rule
}

func listOf(rules []access.Rule) aclList {
	lines := accessadmin.LinesOf(rules)
	n := min(len(lines), console.PageSize)
	return aclList{Lines: lines[:n], More: len(lines) - n, rules: rules}
}

// kinds ties a confirmation to exactly these ACLs.
func (l aclList) kinds() []plan.Kind { return []plan.Kind{dialog.Basis(l.rules)} }

// aclPlan is the plan for creating or deleting ACLs.
type aclPlan struct {
	ACLs     aclList
	Mode     aclMode
	Deletes  bool
	Denies   bool
	Existing int // Existing counts the requested ACLs that the cluster has already.
	// MayLockOut is true if the change may take a permission from the logged-in user.
	MayLockOut bool
	// Warning is set if the new ACLs also refuse users whom they do not name.
	Warning string
	// UnknownNames has notes on the users and topics that the cluster does not know.
	UnknownNames []string
}

func aclPlanOf(r *console.Request, rules []access.Rule, deletes bool) aclPlan {
	p := aclPlan{ACLs: listOf(rules), Mode: modeOf(r), Deletes: deletes}
	for _, rule := range rules {
		isOtherUser := strings.HasPrefix(string(rule.Principal), "User:") && rule.Principal != r.User && rule.Principal != access.Everybody
		p.Denies = p.Denies || rule.Permission == access.Deny
		p.MayLockOut = p.MayLockOut || !isOtherUser && deletes == (rule.Permission == access.Allow)
	}
	return p
}

// aclForm holds the fields of the forms that grant a role and that create an ACL.
type aclForm struct {
	url.Values
	Operations []string // Operations lists the operations to choose from.
}

func aclDialog(r *console.Request, title, name string, propose func(aclForm) (dialog.Proposal, error)) (dialog.Dialog, error) {
	f := aclForm{Values: r.URL.Query(), Operations: operations}
	return dialog.Dialog{Title: title, Section: "/users", Back: "/rules", Name: name, Form: f,
		Propose: func() (dialog.Proposal, error) { return propose(f) }}, r.NeedOnCluster(kadm.OpAlter)
}

// Chosen returns the operations whose boxes are checked.
func (f aclForm) Chosen() []string { return f.Values["operation"] }

func grantRole(r *console.Request) (dialog.Dialog, error) {
	return aclDialog(r, "Grant a role", "grant", func(f aclForm) (dialog.Proposal, error) {
		read := nameReader{r}
		user, badUser := read.principal(f.Get("user"))
		topics, badTopics := read.resources("topic", dialog.Lines(f.Get("topics"))...)
		groups, badGroups := read.resources("group", dialog.Lines(f.Get("groups"))...)
		ids, badIDs := read.resources("transactional-id", dialog.Lines(f.Get("ids"))...)
		if err := cmp.Or(badUser, badTopics, badGroups, badIDs); err != nil {
			return dialog.Proposal{}, err
		}
		names := accessadmin.ACLNames{Topics: topics, Groups: groups, Ids: ids}
		rules, err := names.Role(f.Get("role"), user)
		if err != nil {
			return dialog.Proposal{}, failure.Usagef("%s", flagsAsFields.Replace(err.Error()))
		}
		line := shell.Holdfast("acl grant", f.Get("role"), accessadmin.UserArgument(rules[0].Principal))
		return proposeACLs(r, rules, withNames(line, names))
	})
}

// flagsAsFields rewords the errors of a role, which name the flags of `holdfast acl grant`, for the fields of the form.
var flagsAsFields = strings.NewReplacer("--topic NAME", "fill in Topics", "--group NAME", "fill in Groups",
	"--group APPLICATION-ID", "enter it under Groups", "leave --group out", "leave Groups empty")

func createACL(r *console.Request) (dialog.Dialog, error) {
	return aclDialog(r, "Create an ACL", "acl", func(f aclForm) (dialog.Proposal, error) {
		user, badUser := nameReader{r}.principal(f.Get("user"))
		name, badName := nameReader{r}.resources(f.Get("resource"), f.Get("name"))
		if err := cmp.Or(badUser, badName); err != nil {
			return dialog.Proposal{}, err
		}
		names, isKnown := namesOf(f.Get("resource"), name[0])
		switch {
		case !isKnown:
			return dialog.Proposal{}, failure.Usagef("%q is not a type of resource", f.Get("resource"))
		case !names.Cluster && name[0] == "":
			return dialog.Proposal{}, failure.Usagef("the resource needs a name; * stands for every name")
		case len(f.Chosen()) == 0:
			return dialog.Proposal{}, failure.Usagef("choose at least one operation")
		}
		spec := specOf(names, f.Get("permission") == "deny", f.Chosen(), dialog.Lines(dialog.Field(f.Values, "host")))
		rules, err := spec.Rules([]string{user})
		if err != nil {
			return dialog.Proposal{}, err
		}
		return proposeACLs(r, rules, commandOf("acl create", rules[0].Principal, spec))
	})
}

func proposeACLs(r *console.Request, rules []access.Rule, line shell.Command) (dialog.Proposal, error) {
	if err := accessadmin.CheckACLs(rules); err != nil {
		return dialog.Proposal{}, err
	}
	missing, err := accessadmin.MissingACLs(r.Context(), r.Conn.Client, rules)
	if err != nil {
		return dialog.Proposal{}, err
	}
	shown := aclPlanOf(r, missing, false)
	shown.Existing = len(rules) - len(missing)
	shown.Warning = accessadmin.GroupDenyWarning(r.Context(), r.Conn.Client, missing,
		func(ctx context.Context) (accessadmin.AccessReport, error) { return readAccessReport(ctx, r) })
	shown.UnknownNames = accessadmin.UnknownInACLs(r.Context(), r.Conn.Client, missing)
	return dialog.Proposal{Plan: shown, LossKinds: shown.ACLs.kinds(), IsBlocked: len(missing) == 0, Command: line,
		Button: "Create the ACLs", Destructive: shown.Denies, Next: "/rules",
		Notice: units.PluralAs(len(missing), "ACL was", "ACLs were") + " created.",
		Apply:  func() error { return allAccepted(accessadmin.CreateACLs(r.Context(), r.Conn.Client, missing)) }}, nil
}

// allAccepted returns an error unless the broker has accepted the change of every ACL.
func allAccepted(refusals []error, err error) error {
	total := len(refusals)
	refusals = slices.DeleteFunc(refusals, func(e error) bool { return e == nil })
	if len(refusals) == 0 {
		return err
	}
	err = fmt.Errorf("the broker has not confirmed %d of %s: %w", len(refusals), units.Plural(total, "ACL"), refusals[0])
	if len(refusals) < total {
		return console.PartlyMade(err)
	}
	return err
}

// lineQuery identifies the line of the ACL list to which an ACL belongs.
func lineQuery(rule access.Rule) url.Values {
	return url.Values{"principal": {string(rule.Principal)}, "permission": {accessadmin.ACLWord(rule.Permission)},
		"resource": {accessadmin.ACLWord(rule.Resource)}, "pattern": {accessadmin.ACLWord(rule.Pattern)}, "name": {rule.Name},
		"host": {rule.Host}}
}

func deleteACLURL(l accessadmin.ACLLine) string {
	return "/change/delete-acl?" + lineQuery(l.First).Encode()
}

// deleteACL deletes the ACLs of one line of the list.
func deleteACL(r *console.Request) (dialog.Dialog, error) {
	q := r.URL.Query()
	propose := func() (dialog.Proposal, error) {
		who := []kafka.Principal{kafka.Principal(q.Get("principal"))}
		rules, err := accessadmin.FindACLs(r.Context(), r.Conn.Client, accessadmin.FiltersFor(who)...)
		if err != nil {
			return dialog.Proposal{}, err
		}
		rules = slices.DeleteFunc(rules, func(rule access.Rule) bool { return !maps.EqualFunc(lineQuery(rule), q, slices.Equal) })
		if len(rules) == 0 {
			return dialog.Proposal{}, console.NotFound("There is no such ACL. Somebody may have deleted it already.")
		}
		shown := aclPlanOf(r, rules, true)
		return dialog.Proposal{Plan: shown, LossKinds: shown.ACLs.kinds(), Command: deletionCommand(shown.ACLs.Lines[0]),
			Button: "Delete the ACLs", Destructive: true, Next: "/rules",
			Notice: units.PluralAs(len(rules), "ACL was", "ACLs were") + " deleted.",
			Apply:  func() error { return allAccepted(accessadmin.DeleteACLs(r.Context(), r.Conn.Client, rules)) }}, nil
	}
	return dialog.Dialog{Title: "Delete ACLs", Section: "/users", Back: "/rules", Name: "acl", Propose: propose},
		r.NeedOnCluster(kadm.OpAlter)
}
