package schemapages

import (
	"fmt"
	"net/http"
	"strings"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/schema"
)

type schemaForm struct{ Subject, Type, Text, References string }

type registrationPlan struct {
	schemainfo.Registration
	Settings schema.Settings
	Latest   int32 // Latest is the number of the subject's latest version, or 0 if it has none.
	// Lines is the diff from the latest version, or the whole schema if there is no version to compare with.
	Lines  excerpt
	IsDiff bool
	// HasLogicalTypes is true if the latest version is an Avro schema with logical types, which the check ignores.
	HasLogicalTypes bool
}

func registerSchema(r *console.Request) (dialog.Dialog, error) {
	f := schemaForm{Subject: r.FormValue("subject"), Type: r.PostFormValue("type"), References: r.PostFormValue("references"),
		Text: strings.ReplaceAll(r.PostFormValue("schema"), "\r\n", "\n")} // Browsers submit each line break as CRLF.
	d := dialog.Dialog{Title: "Register a schema", Section: listURL, Back: listURL, Name: "register",
		Posted: []string{"subject", "type", "schema", "references"}}
	if r.Method == http.MethodGet && f.Subject != "" {
		latest, err := latestOf(r, f.Subject)
		if err != nil {
			return d, toConsoleError(err)
		}
		f.Type, f.Text, d.Back = string(latest.Type), latest.Indented(), urlOf(f.Subject, 0)
		for _, to := range latest.References {
			f.References += fmt.Sprintf("%s=%s:%d\n", to.Name, to.Subject, to.Version)
		}
	}
	d.Form = f
	d.Propose = func() (dialog.Proposal, error) {
		p, err := f.propose(r)
		return p, toConsoleError(err)
	}
	return d, nil
}

// latestOf returns the latest version of a subject. It returns the zero value if there is none, or if its schema was lost.
func latestOf(r *console.Request, subject string) (schemainfo.Version, error) {
	v, err := registryOf(r).Version(r.Context(), subject, schema.Latest, schemainfo.Live)
	if schemainfo.IsNotFound(err) {
		return schemainfo.Version{}, nil
	}
	return v, err
}

// parse returns the body of the registry request, and the command that registers the same schema from a file.
func (f schemaForm) parse() (body schemainfo.Version, line shell.Command, err error) {
	body = schemainfo.Version{Type: schema.Type(f.Type), Text: f.Text}
	files := map[schema.Type]string{schema.Avro: "schema.avsc", schema.Protobuf: "schema.proto", schema.JSON: "schema.json"}
	file, isKnown := files[body.Type]
	if !isKnown {
		return body, line, failure.Usagef("%.40q is not a type of schema", f.Type)
	}
	line = shell.Holdfast("schema register", f.Subject, file)
	for _, text := range dialog.Lines(f.References) {
		text = strings.TrimSpace(text)
		to, err := schemainfo.ParseReference(text)
		if err != nil {
			return body, line, err
		}
		body.References, line = append(body.References, to), line.With("--reference", text)
	}
	return body, line, schema.CheckSubject(f.Subject)
}

func (f schemaForm) propose(r *console.Request) (dialog.Proposal, error) {
	ctx, at := r.Context(), registryOf(r)
	subject, err := dialog.Name(f.Subject, func(name string) (bool, error) { return at.HasSubject(ctx, name) })
	if err != nil {
		return dialog.Proposal{}, err
	}
	f.Subject = subject
	body, line, err := f.parse()
	if err != nil {
		return dialog.Proposal{}, err
	}
	latest, err := latestOf(r, f.Subject)
	if err != nil {
		return dialog.Proposal{}, err
	}
	shown := registrationPlan{Registration: schemainfo.Registration{Subject: f.Subject}, Latest: latest.Number,
		HasLogicalTypes: body.Type == schema.Avro && strings.Contains(latest.Text, `"logicalType"`)}
	if err := shown.Run(ctx, at, body, true); err != nil {
		return dialog.Proposal{}, err
	}
	if shown.Result == schemainfo.Invalid {
		return dialog.Proposal{}, failure.Usagef("%s", strings.Join(shown.Reasons, "\n"))
	}
	if shown.Settings, err = at.Settings(ctx, f.Subject); err != nil {
		return dialog.Proposal{}, err
	}
	if shown.IsDiff = latest.Number > 0; shown.IsDiff {
		latest.Metadata = nil // A new version inherits the metadata.
		shown.Lines = excerptOf(fold(diff(diffableLines(latest), diffableLines(body))))
	} else {
		shown.Lines = excerptOf(marked(kept, linesOf(body)))
	}
	notice := new(string)
	return dialog.Proposal{Plan: shown, LossKinds: []plan.Kind{dialog.Basis(body, latest.Number, shown.Settings.Config)},
		IsBlocked: shown.Result == schemainfo.Incompatible || shown.Result == schemainfo.Unchanged, Command: line,
		Button: "Register the schema", Next: urlOf(f.Subject, 0), ResultNotice: notice,
		Apply: func() error {
			done := schemainfo.Registration{Subject: f.Subject}
			if err := done.Run(ctx, at, body, false); err != nil {
				return toConsoleError(err)
			}
			if done.Result != schemainfo.Registered && done.Result != schemainfo.Unchanged {
				return failure.Usagef("the schema is %s, and was not registered: %s", done.Result, strings.Join(done.Reasons, "\n"))
			}
			*notice = fmt.Sprintf("The schema is version %d of the subject, and has the id %d.", done.Version, done.ID)
			return nil
		}}, nil
}
