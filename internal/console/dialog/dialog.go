package dialog

import (
	"cmp"
	"embed"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"holdfast/internal/console"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/shell"
)

//go:embed *.html
var templates embed.FS

//go:embed style.css
var style string

// Style returns the page set that adds the CSS of all dialogs to the console.
func Style() console.PageSet { return console.PageSet{Style: style} }

// Opener returns the dialog for the change that a request describes.
type Opener func(*console.Request) (Dialog, error)

// AddTo returns the page set with routes for the dialogs, which are given by path, and with the templates "outcome"
// and "confirm", which every plan's template uses.
func AddTo(set console.PageSet, dialogs map[string]Opener) console.PageSet {
	routes := map[string]func(*console.Request) error{}
	maps.Copy(routes, set.Routes)
	for path, open := range dialogs {
		serve := func(r *console.Request) error {
			d, err := open(r)
			var confirmed *Proposal
			if err == nil {
				confirmed, err = d.prepare(r)
			}
			if confirmed == nil {
				r.AllowRepeat()
				return err
			}
			return confirmed.apply(r)
		}
		routes["GET "+path], routes["POST "+path] = serve, serve
	}
	set.Routes, set.SharedTemplates = routes, templates
	return set
}

// Dialog describes the steps of one kind of change: the form, the plan and the confirmation.
type Dialog struct {
	Title   string
	Section string
	Back    string // Back is the URL that the Cancel button leads to.
	Name    string // Name selects the templates NAME-form and NAME-plan.
	Group   string // Group is the name of the affected group, if any.
	Form    any    // Form is the form's template data, or nil if the change needs no form.
	// Posted names the fields of a form that is posted, because its input is too large for a URL. The plan carries these
	// fields along. If Posted is empty, the URL query describes the whole change, so the plan has a URL of its own.
	Posted  []string
	Propose func() (Proposal, error)
}

// Proposal is a planned change, with the data to display and the function that applies the change.
type Proposal struct {
	Plan      any // Plan is the data of the plan template.
	LossKinds []plan.Kind
	Unknown   error    // Unknown says why the plan is incomplete.
	Unchecked []string // Unchecked names the checks that could not be made, but do not prevent the change.
	// IsBlocked is true if the change cannot be made or would do nothing. The plan template says why.
	IsBlocked   bool
	Command     shell.Command // Command is the CLI command that makes the same change, if there is one.
	Button      string
	Destructive bool   // Destructive makes the confirmation button red.
	Retype      string // Retype is the text that the user must type to confirm, or empty if none is required.
	// CheckPassword, if set, makes the confirmation ask twice for a password. Apply gets that password from Password.
	CheckPassword func(string) error
	Apply         func() error
	Next          string  // Next is the URL to redirect to after the change.
	Notice        string  // Notice is the success message shown after the change.
	ResultNotice  *string // ResultNotice, if set, replaces Notice with a message that Apply fills in.
}

// Basis returns a kind that ties a confirmation to the facts on which the plan rests, such as a topic's id.
func Basis(facts ...any) plan.Kind { return plan.Kind{What: plan.Basis, Of: fmt.Sprintf("%#v", facts)} }

// Password returns the password that was typed into a confirmation.
func Password(r *console.Request) string { return r.PostFormValue("password") }

// view is the data of a dialog's form and plan templates.
type view struct {
	Form, Plan   any
	Problem      *console.Problem // Problem is the error in the form input, in planning the change, or in the password.
	Unknown      *console.Problem // Unknown explains why the plan is incomplete.
	Unchecked    []string
	Refusal      refusal
	Action       string // Action is the URL that the confirmation is posted to.
	Edit, Back   string
	Shown        string            // Shown holds the tokens of the loss kinds that the browser has been shown.
	Planned      int64             // Planned is the PlanTime in Unix milliseconds.
	Posted       map[string]string // Posted holds the values of the fields in Dialog.Posted.
	Command      string
	Button       string
	Loses        bool
	IsBlocked    bool
	Retype       string
	AsksPassword bool
}

// refusal is the reason why a confirmation was rejected. The "outcome" template has the message for each value.
type refusal string

const (
	notRefused     refusal = ""
	planIncomplete refusal = "unknown"
	planGrew       refusal = "grown"
	planBlocked    refusal = "blocked"
	badPassword    refusal = "password"
	isMistyped     refusal = "mistyped"
)

// withTokens adds the tokens of the loss kinds `more` to the tokens already shown. Earlier tokens are kept, because
// otherwise a change could be refused forever for a group that alternately catches up and falls behind.
func withTokens(shown []string, more []plan.Kind) string {
	for _, k := range more {
		shown = append(shown, k.Token())
	}
	slices.Sort(shown)
	return strings.Join(slices.Compact(shown), " ")
}

// step is the step of a dialog that a request asks for.
type step int

const (
	showForm step = iota
	showPlan
	confirm
)

func (d Dialog) stepOf(r *console.Request) step {
	isPost, formIsPosted := r.Method == http.MethodPost, len(d.Posted) > 0
	switch {
	case formIsPosted && (!isPost || r.PostForm.Has("edit")):
		return showForm
	case formIsPosted && !r.PostForm.Has("shown"):
		return showPlan
	case isPost:
		return confirm
	case d.Form != nil && !r.URL.Query().Has("plan"):
		return showForm
	}
	return showPlan
}

// prepare returns the proposal if the request confirms it. Otherwise it returns nil, and responds with the form or the plan.
func (d Dialog) prepare(r *console.Request) (*Proposal, error) {
	v, at := view{Form: d.Form, Back: d.Back}, d.stepOf(r)
	if at == showForm {
		return nil, d.render(r, "-form", http.StatusOK, v)
	}
	p, err := d.Propose()
	switch {
	case err != nil && (d.Form == nil || console.Explain(err).Status == http.StatusForbidden):
		return nil, err
	case err != nil:
		v.Problem = new(console.Explain(err))
		v.Problem.Title = "There is no plan for this"
		if at == confirm {
			v.Problem.Title = "Nothing was changed: there is no plan for this now"
		}
		return nil, d.render(r, "-form", http.StatusUnprocessableEntity, v)
	}
	// Add the command as a token, so that the tokens shown for one change cannot confirm a different change.
	kinds := append(p.LossKinds, plan.Kind{What: plan.Basis, Of: p.Command.String()})
	shown := strings.Fields(r.PostFormValue("shown"))
	grown := plan.NewKinds(kinds, shown)
	v = d.planView(r, p)
	v.Shown = withTokens(shown, grown)
	if at == showPlan {
		return nil, d.render(r, "-plan", http.StatusOK, v)
	}
	if v.Refusal = p.checkConfirmation(grown, Field(r.PostForm, "typed")); v.Refusal != notRefused {
		return nil, d.render(r, "-plan", http.StatusConflict, v)
	}
	if err := p.checkPassword(r); err != nil {
		v.Refusal, v.Problem = badPassword, new(console.Explain(err))
		return nil, d.render(r, "-plan", http.StatusUnprocessableEntity, v)
	}
	return &p, nil
}

func (p Proposal) apply(r *console.Request) error {
	if err := p.Apply(); err != nil {
		return err
	}
	return r.Redirect(p.Next, cmp.Or(display.Deref(p.ResultNotice), p.Notice))
}

func (d Dialog) planView(r *console.Request, p Proposal) view {
	v := view{Form: d.Form, Plan: p.Plan, Back: d.Back, Action: r.URL.RequestURI(), Command: p.Command.String(), Button: p.Button,
		Loses: p.Destructive, IsBlocked: p.IsBlocked, Retype: p.Retype, AsksPassword: p.CheckPassword != nil, Posted: map[string]string{},
		Unchecked: p.Unchecked, Planned: PlanTime(r).UnixMilli()}
	if !shell.CanPass(d.Group) { // Hide the command if a shell would truncate the group name and so address a different group.
		v.Command = ""
	}
	for _, name := range d.Posted {
		v.Posted[name] = r.PostFormValue(name)
	}
	if d.Form != nil && len(d.Posted) == 0 {
		v.Edit = r.With("plan", "")
	}
	if p.Unknown != nil {
		v.Unknown = new(console.Explain(p.Unknown))
	}
	return v
}

func (p Proposal) checkConfirmation(grown []plan.Kind, typed string) refusal {
	switch {
	case p.Unknown != nil:
		return planIncomplete
	case p.IsBlocked:
		return planBlocked
	case len(grown) > 0:
		return planGrew
	case typed != p.Retype:
		return isMistyped
	}
	return notRefused
}

func (p Proposal) checkPassword(r *console.Request) error {
	switch {
	case p.CheckPassword == nil:
		return nil
	case Password(r) != r.PostFormValue("password-again"):
		return errors.New("the two passwords are different")
	}
	return p.CheckPassword(Password(r))
}

func (d Dialog) render(r *console.Request, suffix string, status int, v view) error {
	lead := "Nothing is changed until you have seen the plan and confirmed it."
	if suffix == "-plan" {
		lead = "This is the plan. Nothing has been changed yet."
	}
	return r.Render(console.Page{Title: d.Title, Lead: lead, Section: d.Section, Template: d.Name + suffix, Data: v, Status: status})
}
