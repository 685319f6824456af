package planpages

import (
	"cmp"
	"embed"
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

// Pages returns the page set with the change forms. The URL query of each form describes the whole change, so every
// plan has its own URL.
func Pages() console.PageSet {
	routes := map[string]func(*console.Request) error{}
	for path, open := range map[string]func(*console.Request) (dialog, error){
		"/change/create-topic":   createTopic,
		"/change/topic-settings": changeSetting,
		"/change/delete-topic":   deleteTopic,
		"/change/undelete-topic": undeleteTopic,
		"/change/move-group":     resetOffsets,
		"/change/delete-group":   deleteGroup,
		"/change/resend-letters": resendDeadLetters,
	} {
		serve := func(r *console.Request) error {
			d, err := open(r)
			if err != nil {
				return err
			}
			return d.serve(r)
		}
		routes["GET "+path], routes["POST "+path] = serve, serve
	}
	return console.PageSet{Templates: templates, Style: style, Routes: routes}
}

// dialog describes the steps of one kind of change: the form, the plan and the confirmation.
type dialog struct {
	title   string
	section string
	back    string // back is the URL that the Cancel button leads to.
	name    string // name selects the templates NAME-form and NAME-plan.
	group   string // group is the name of the affected group, if any.
	form    any    // form is the form's template data, or nil if the change needs no form.
	propose func() (proposal, error)
}

// proposal is a planned change, with the data to display and the function that applies the change.
type proposal struct {
	plan         any // plan is the data of the plan template.
	lossKinds    []plan.Kind
	unknown      error
	command      shell.Command // command is the CLI command that makes the same change.
	button       string
	destructive  bool   // destructive makes the confirmation button red.
	retype       string // retype is the text that the user must type to confirm, or empty if none is required.
	apply        func() error
	next         string  // next is the URL to redirect to after the change.
	notice       string  // notice is the success message shown after the change.
	resultNotice *string // resultNotice, if set, replaces notice with a message that apply fills in.
}

// view is the data of a dialog's form and plan templates.
type view struct {
	Form, Plan any
	Problem    *console.Problem // Problem is the error in the form input or in planning the change.
	Unknown    *console.Problem // Unknown explains why the plan is incomplete.
	Refusal    refusal
	Action     string // Action is the URL that the confirmation is posted to.
	Edit, Back string
	Shown      string // Shown holds the tokens of the loss kinds that the browser has been shown.
	Command    string
	Button     string
	Loses      bool
	Retype     string
}

// refusal is the reason why a confirmation was rejected. The "outcome" template has the message for each value.
type refusal string

const (
	notRefused     refusal = ""
	planIncomplete refusal = "unknown"
	planGrew       refusal = "grown"
	isMistyped     refusal = "mistyped"
)

func (d dialog) serve(r *console.Request) error {
	v := view{Form: d.form, Back: d.back}
	if d.form != nil && r.Method != http.MethodPost && !r.URL.Query().Has("plan") {
		return d.render(r, "-form", http.StatusOK, v)
	}
	p, err := d.propose()
	switch {
	case err != nil && (d.form == nil || console.Explain(err).Status == http.StatusForbidden):
		return err
	case err != nil:
		v.Problem = new(console.Explain(err))
		v.Problem.Title = "There is no plan for this"
		return d.render(r, "-form", http.StatusUnprocessableEntity, v)
	}
	// Add the command as a token, so that the tokens shown for one change cannot confirm a different change.
	kinds := append(p.lossKinds, plan.Kind{What: plan.Basis, Of: p.command.String()})
	shown := strings.Fields(r.PostFormValue("shown"))
	grown := plan.NewKinds(kinds, shown)
	v.Plan, v.Command, v.Button, v.Loses, v.Retype = p.plan, p.command.String(), p.button, p.destructive, p.retype
	v.Action, v.Shown = r.URL.RequestURI(), withTokens(shown, grown)
	if !shell.CanPass(d.group) { // Hide the command if a shell would truncate the group name and so address a different group.
		v.Command = ""
	}
	if d.form != nil {
		v.Edit = r.With("plan", "")
	}
	if p.unknown != nil {
		v.Unknown = new(console.Explain(p.unknown))
	}
	if r.Method != http.MethodPost {
		return d.render(r, "-plan", http.StatusOK, v)
	}
	if v.Refusal = p.checkConfirmation(grown, r.PostFormValue("typed")); v.Refusal != notRefused {
		return d.render(r, "-plan", http.StatusConflict, v)
	}
	if err := p.apply(); err != nil {
		return err
	}
	return r.Redirect(p.next, cmp.Or(display.Deref(p.resultNotice), p.notice))
}

func (p proposal) checkConfirmation(grown []plan.Kind, typed string) refusal {
	switch {
	case p.unknown != nil:
		return planIncomplete
	case len(grown) > 0:
		return planGrew
	case strings.TrimSpace(typed) != p.retype:
		return isMistyped
	}
	return notRefused
}

// withTokens adds the tokens of the loss kinds `more` to the tokens already shown. Earlier tokens are kept, because
// otherwise a change could be refused forever for a group that alternately catches up and falls behind.
func withTokens(shown []string, more []plan.Kind) string {
	for _, k := range more {
		shown = append(shown, k.Token())
	}
	slices.Sort(shown)
	return strings.Join(slices.Compact(shown), " ")
}

func (d dialog) render(r *console.Request, step string, status int, v view) error {
	lead := "Nothing is changed until you have seen the plan and confirmed it."
	if step == "-plan" {
		lead = "This is the plan. Nothing has been changed yet."
	}
	return r.Render(console.Page{Title: d.title, Lead: lead, Section: d.section, Template: d.name + step, Data: v, Status: status})
}

// brokerError is a Kafka error code together with the broker's error message.
type brokerError struct {
	code    error
	message string
}

func (e brokerError) Error() string { return display.Detailed(e.code, e.message) }
func (e brokerError) Unwrap() error { return e.code }

// brokerErrorOf combines an error code and the broker's message into one error. It returns nil if `code` is nil.
func brokerErrorOf(code error, message string) error {
	if code == nil {
		return nil
	}
	return brokerError{code, message}
}
