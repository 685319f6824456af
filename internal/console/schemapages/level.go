package schemapages

import (
	"cmp"
	"fmt"
	"net/url"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/schema"
)

// globalLevel is the choice that removes a subject's own settings.
const globalLevel = "global"

// meanings explains each compatibility level.
var meanings = map[schema.Level]string{
	schema.Backward:           "a new version must read the records of the latest version; update consumers first",
	schema.BackwardTransitive: "a new version must read the records of all earlier versions",
	schema.Forward:            "the latest version must read the records of a new version; update producers first",
	schema.ForwardTransitive:  "all earlier versions must read the records of a new version",
	schema.Full:               "both BACKWARD and FORWARD",
	schema.FullTransitive:     "both BACKWARD_TRANSITIVE and FORWARD_TRANSITIVE",
	schema.None:               "new versions are not checked",
}

// levelChange is the template data of both the form and the plan for setting a subject's compatibility level.
type levelChange struct {
	Subject     string
	From, To    schema.Config
	IsInherited bool   // IsInherited is true if the subject has no settings of its own yet.
	Choice      string // Choice is a level, or globalLevel.
}

// Levels returns the levels to choose from.
func (levelChange) Levels() []schema.Level { return schema.Levels() }

// Meaning explains a level.
func (levelChange) Meaning(l schema.Level) string { return meanings[l] }

// IsWeaker reports whether the new level omits a check that the current level makes.
func (c levelChange) IsWeaker() bool {
	from, to := c.From.Level, c.To.Level
	return from.IsBackward() && !to.IsBackward() || from.IsForward() && !to.IsForward() || from.IsTransitive() && !to.IsTransitive()
}

func setLevel(r *console.Request) (dialog.Dialog, error) {
	q := r.URL.Query()
	c := levelChange{Subject: q.Get("subject")}
	if err := schema.CheckSubject(c.Subject); err != nil { // The empty subject would select the level of all subjects.
		return dialog.Dialog{}, toConsoleError(err)
	}
	now, isInherited, err := registryOf(r).Setting(r.Context(), c.path())
	if err == nil && now.Level == "" { // The subject has other settings of its own, but no level.
		now, err = registryOf(r).Settings(r.Context(), c.Subject)
	}
	c.From, c.IsInherited, c.Choice = now.Config, isInherited, cmp.Or(q.Get("level"), string(now.Level))
	return dialog.Dialog{Title: "Set the compatibility level of " + c.Subject, Section: listURL, Back: urlOf(c.Subject, 0), Name: "level",
		Form: c, Propose: func() (dialog.Proposal, error) { return c.propose(r) }}, toConsoleError(err)
}

func (c levelChange) path() string { return schemainfo.ConfigRoute + url.PathEscape(c.Subject) }

func (c levelChange) propose(r *console.Request) (dialog.Proposal, error) {
	ctx, at, line := r.Context(), registryOf(r), shell.Holdfast("schema compatibility", c.Subject)
	p := dialog.Proposal{Button: "Set the level", Next: urlOf(c.Subject, 0)}
	if c.Choice == globalLevel {
		global, _, err := at.Setting(ctx, schemainfo.ConfigRoute)
		if err != nil {
			return p, toConsoleError(err)
		}
		c.To, p.Command = global.Config, line.With("--reset")
		p.Apply = func() error { return toConsoleError(at.Reset(ctx, c.path())) }
	} else {
		next := schema.Settings{Config: schema.Config{Level: schema.Level(c.Choice)}}
		if err := next.Check(); err != nil {
			return p, failure.Usagef("%v", err)
		}
		c.To, p.Command = schema.Config{Level: next.Level, Policy: c.From.Policy}, line.With("--set", next.Level)
		p.Apply = func() error { return toConsoleError(at.Set(ctx, c.path(), next)) }
	}
	p.Plan, p.LossKinds, p.Destructive = c, []plan.Kind{dialog.Basis(c.From, c.To)}, c.IsWeaker()
	p.Notice = fmt.Sprintf("The compatibility level is %s.", c.To.Level)
	return p, nil
}
