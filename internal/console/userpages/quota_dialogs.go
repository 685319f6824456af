package userpages

import (
	"fmt"
	"maps"
	"net/url"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/security/quota"
)

// quotaForm holds the fields of the form that sets a quota. They have the names of the flags of `holdfast quota set`.
type quotaForm struct{ url.Values }

type quotaPlan struct {
	Entity, Quota string
	From, To      string // From and To are the formatted limits. Each is empty if there is no quota.
	IsDefault     bool
	Warning       string // Warning is set if a name is unlikely to match the clients that were meant.
	UnknownNames  []string
}

// quotaQuery returns the URL query that selects the entity and the quota of a line of the list.
func quotaQuery(l accessadmin.QuotaLine) string {
	q := url.Values{"quota": {l.Quota}}
	for _, c := range l.Entity {
		if c.Name == nil {
			q.Set("default-"+c.Type, "1")
		} else {
			q.Set(c.Type, *c.Name)
		}
	}
	return q.Encode()
}

func (f quotaForm) entity() (e kadm.ClientQuotaEntity, _ error) {
	for _, kind := range quota.Types() {
		switch name, isDefault := f.Get(kind), f.Has("default-"+kind); {
		case isDefault && name != "":
			return nil, failure.Usagef("%s: enter a name or choose the default, but not both", kind)
		case isDefault:
			e = append(e, kadm.ClientQuotaEntityComponent{Type: kind})
		case name != "":
			e = append(e, kadm.ClientQuotaEntityComponent{Type: kind, Name: &name})
		}
	}
	if len(e) == 0 {
		return nil, failure.Usagef("say whom the quota is for: a user, a client id or an address")
	}
	return e, nil
}

// withNamesRead returns the form with the names that the typed ones mean.
func (f quotaForm) withNamesRead(r *console.Request) (quotaForm, error) {
	read := quotaForm{maps.Clone(f.Values)}
	for _, kind := range quota.Types() {
		name, err := nameReader{r}.quotaName(kind, f.Get(kind))
		if err != nil {
			return f, err
		}
		read.Set(kind, name)
	}
	return read, nil
}

// fillLimit puts the current limit into a form that selects a quota, but has no limit yet.
func (f quotaForm) fillLimit(r *console.Request) error {
	if f.Has("limit") || !f.Has("quota") {
		return nil
	}
	e, err := f.entity()
	if err != nil {
		return err
	}
	values, err := accessadmin.QuotasOf(r.Context(), r.Admin, e)
	for _, v := range values {
		if v.Key == f.Get("quota") {
			f.Set("limit", limitText(v.Key, v.Value))
		}
	}
	return err
}

func setQuota(r *console.Request) (dialog.Dialog, error) {
	if err := r.NeedOnCluster(kadm.OpAlterConfigs); err != nil {
		return dialog.Dialog{}, err
	}
	f := quotaForm{r.URL.Query()}
	propose := func() (dialog.Proposal, error) {
		value, text, err := accessadmin.ParseLimit(f.Get("quota"), f.Get("limit"))
		if err != nil {
			return dialog.Proposal{}, err
		}
		change := kadm.AlterClientQuotaOp{Key: f.Get("quota"), Value: value}
		read, err := f.withNamesRead(r)
		if err != nil {
			return dialog.Proposal{}, err
		}
		return read.propose(r, change, shell.Holdfast("quota set", change.Key+"="+text))
	}
	return dialog.Dialog{Title: "Set a quota", Section: "/users", Back: "/quotas", Name: "quota", Form: f, Propose: propose}, f.fillLimit(r)
}

func deleteQuota(r *console.Request) (dialog.Dialog, error) {
	f := quotaForm{r.URL.Query()}
	propose := func() (dialog.Proposal, error) {
		return f.propose(r, kadm.AlterClientQuotaOp{Key: f.Get("quota"), Remove: true}, shell.Holdfast("quota delete", f.Get("quota")))
	}
	return dialog.Dialog{Title: "Delete a quota", Section: "/users", Back: "/quotas", Name: "quota", Propose: propose},
		r.NeedOnCluster(kadm.OpAlterConfigs)
}

// propose plans a change of one quota. `line` is the command without the flags that select the entity.
func (f quotaForm) propose(r *console.Request, change kadm.AlterClientQuotaOp, line shell.Command) (dialog.Proposal, error) {
	e, err := f.entity()
	if kind := accessadmin.WildcardIn(e); kind != "" && !change.Remove {
		err = failure.Usagef("%s: * would limit nobody, because quotas have no wildcards; for the default quota, empty the field "+
			"and check the box below it", kind)
	}
	if err == nil {
		err = accessadmin.AlterQuota(r.Context(), r.Admin.ValidateAlterClientQuotas, e, change)
	}
	if err != nil {
		return dialog.Proposal{}, err
	}
	values, err := accessadmin.QuotasOf(r.Context(), r.Admin, e)
	if err != nil {
		return dialog.Proposal{}, err
	}
	shown := quotaPlan{Entity: accessadmin.EntityText(e), Quota: change.Key, Warning: accessadmin.QuotaWarning(e)}
	if at := slices.IndexFunc(values, func(v kadm.ClientQuotaValue) bool { return v.Key == change.Key }); at >= 0 {
		shown.From = accessadmin.AmountText(change.Key, values[at].Value)
	}
	for _, c := range e {
		if c.Name == nil {
			line, shown.IsDefault = line.With("--default-"+c.Type), true
		} else {
			line = line.With("--"+c.Type, *c.Name)
		}
	}
	if f.Get(quota.TypeUser) != "" && !change.Remove && r.SeesCluster() { // Asking without the permission would be audited.
		ofUser := []access.Rule{{Principal: kafka.Principal(userPrefix + f.Get(quota.TypeUser))}}
		shown.UnknownNames = accessadmin.UnknownInACLs(r.Context(), r.Conn.Client, ofUser)
	}
	button, done := "Delete the quota", "deleted"
	if !change.Remove {
		button, done, shown.To = "Set the quota", "set", accessadmin.AmountText(change.Key, change.Value)
	} else if shown.From == "" {
		return dialog.Proposal{}, console.NotFound("There is no %s of %s.", change.Key, shown.Entity)
	}
	return dialog.Proposal{Plan: shown, LossKinds: []plan.Kind{dialog.Basis(shown.From)}, Command: line, Button: button,
		Destructive: change.Remove, Next: "/quotas", Notice: fmt.Sprintf("%s of %s was %s.", change.Key, shown.Entity, done),
		Apply: func() error { return accessadmin.AlterQuota(r.Context(), r.Admin.AlterClientQuotas, e, change) }}, nil
}
