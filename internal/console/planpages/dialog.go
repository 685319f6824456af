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

// Pages are the forms. The query of each says what is to be changed, so that a plan has an address.
func Pages() console.Family {
	routes := map[string]func(*console.Request) error{}
	for path, open := range map[string]func(*console.Request) (dialog, error){
		"/change/create-topic":   createTopic,
		"/change/topic-settings": changeSetting,
		"/change/delete-topic":   deleteTopic,
		"/change/undelete-topic": undeleteTopic,
		"/change/move-group":     moveGroup,
		"/change/delete-group":   deleteGroup,
		"/change/resend-letters": resendLetters,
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
	return console.Family{Templates: templates, Style: style, Routes: routes}
}

// dialog is one change, from its form to its confirmation.
type dialog struct {
	title   string
	section string
	back    string // where Cancel leads
	name    string // of its templates NAME-form and NAME-plan
	group   string // that it is about, if any
	form    any    // nil: there is nothing to fill in
	propose func() (proposal, error)
}

// proposal is a plan that can be carried out.
type proposal struct {
	plan    any // for the template
	kinds   []plan.Kind
	unknown error
	command shell.Command // asks for the same change
	button  string
	loses   bool   // the button is red
	retype  string // what has to be typed to confirm; empty: nothing
	make    func() error
	next    string  // where the browser goes afterwards
	done    string  // what it is told there
	told    *string // instead of done, where only make knows that
}

// view is what the templates of a dialog get.
type view struct {
	Form, Plan any
	Problem    *console.Problem // with what was filled in, or with the change
	Unknown    *console.Problem // why the plan is not whole
	Refusal    refusal
	Action     string // the address of the confirmation
	Edit, Back string
	Shown      string // the tokens of the kinds that the browser has seen
	Command    string
	Button     string
	Loses      bool
	Retype     string
}

// refusal is why a confirmation has changed nothing. The template "outcome" has the words.
type refusal string

const (
	notRefused refusal = ""
	isUnknown  refusal = "unknown"
	hasGrown   refusal = "grown"
	isMistyped refusal = "mistyped"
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
	// The tokens of one change must not confirm another.
	kinds := append(p.kinds, plan.Kind{What: plan.Basis, Of: p.command.String()})
	shown := strings.Fields(r.PostFormValue("shown"))
	grown := plan.Grown(kinds, shown)
	v.Plan, v.Command, v.Button, v.Loses, v.Retype = p.plan, p.command.String(), p.button, p.loses, p.retype
	v.Action, v.Shown = r.URL.RequestURI(), withTokens(shown, grown)
	if !shell.CanPass(d.group) { // a shell would cut the name, and reach another group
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
	if v.Refusal = p.refuses(grown, r.PostFormValue("typed")); v.Refusal != notRefused {
		return d.render(r, "-plan", http.StatusConflict, v)
	}
	if err := p.make(); err != nil {
		return err
	}
	return r.Redirect(p.next, cmp.Or(display.Deref(p.told), p.done))
}

func (p proposal) refuses(grown []plan.Kind, typed string) refusal {
	switch {
	case p.unknown != nil:
		return isUnknown
	case len(grown) > 0:
		return hasGrown
	case strings.TrimSpace(typed) != p.retype:
		return isMistyped
	}
	return notRefused
}

// withTokens keeps what earlier plans have shown. Otherwise a group that catches up and falls behind by turns
// would have a change refused for ever.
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

// brokerError is an error code with the broker's own words.
type brokerError struct {
	code    error
	message string
}

func (e brokerError) Error() string { return display.Detailed(e.code, e.message) }
func (e brokerError) Unwrap() error { return e.code }

// answerOf is nil where the broker has refused nothing.
func answerOf(code error, message string) error {
	if code == nil {
		return nil
	}
	return brokerError{code, message}
}
