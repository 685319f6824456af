package schemacmd

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/schema"
)

const eraseLong = `Use this when a schema holds a secret, or the registry is full. "holdfast schema check TOPIC" counts
the affected records beforehand. The id never gets another meaning.

First delete its versions with --permanent, and erase the schemas that refer to it. This needs the
Alter permission on the cluster, and "holdfast loss list" keeps the reason.`

type erasure struct {
	ID      int64  `json:"id"`
	Reason  string `json:"reason"`
	IsDry   bool   `json:"dry_run"`
	Cluster string `json:"cluster"`
}

func (a *app) eraseCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "erase [ID]", Short: "Remove schemas, which makes their records unreadable", Long: eraseLong,
		Args: command.ArgRange(0, 1), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast schema erase 482911370 --reason 'a password in a doc string'\n" +
			"  holdfast schema erase --subject orders-value --dry-run"}
	var e erasure
	subject := cmd.Flags().String("subject", "", "instead of an id: list the ids that this subject has had, and erase the unused ones")
	cmd.Flags().StringVar(&e.Reason, "reason", "", "who decided this, and why; it is stored in the loss ledger")
	cmd.Flags().BoolVar(&e.IsDry, "dry-run", false, "show what can be erased, and change nothing")
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask")
	return a.withFlags(cmd, func(args []string) (err error) {
		ofSubject := cmd.Flags().Changed("subject")
		switch {
		case ofSubject == (len(args) == 1):
			return failure.Usagef("expected either the id of a schema or --subject SUBJECT")
		case ofSubject:
			_, err = subjectOf([]string{*subject})
		default:
			e.ID, err = parseErasedID(args[0])
		}
		if err != nil {
			return err
		}
		if strings.TrimSpace(e.Reason) == "" && !e.IsDry {
			return failure.Usagef("--reason TEXT is needed, which is stored with the decision")
		}
		return a.withCluster(cmd, func(ctx context.Context) error {
			if ofSubject {
				return a.eraseSubject(ctx, subjectErasure{Subject: *subject, Reason: e.Reason, IsDry: e.IsDry}, *yes)
			}
			return a.erase(ctx, e, *yes)
		})
	})
}

func parseErasedID(text string) (int64, error) {
	id, err := strconv.ParseInt(text, 10, 32)
	if err != nil || id <= 0 {
		return 0, failure.Usagef("%q: expected the id of a schema, which is a number; a subject needs --subject", text)
	}
	return id, nil
}

func (a *app) erase(ctx context.Context, e erasure, yes bool) error {
	e.Cluster = a.Target
	id := strconv.FormatInt(e.ID, 10)
	var uses []schemainfo.Version
	// Check whether a subject still uses the id. A Forbidden error is tolerated, because erasing needs no
	// permission to read the schema and the registry repeats this check.
	switch err := a.registry().Get(ctx, schemainfo.IDPath(id)+"/versions?deleted=true", &uses); {
	case err != nil && (e.IsDry || schema.CodeOf(err) != schema.Forbidden):
		return err
	case len(uses) > 0:
		return failure.WithFix(fmt.Errorf("id %s is version %d of subject %q", id, uses[0].Number, uses[0].Subject),
			"Run `%s` first.", shell.Holdfast("schema delete", uses[0].Subject).With("--version", uses[0].Number, "--permanent"))
	case e.IsDry:
		return a.Show(e, func(p *connect.Page, _ bool) { p.Line("no subject that you may see has id %s; nothing was erased", id) })
	}
	if err := a.Confirm(yes, fmt.Sprintf("Erase schema %s on %s? Records with this id can no longer be decoded.", id,
		e.Cluster)); err != nil {
		return err
	}
	if err := a.registry().Do(ctx, http.MethodDelete, schema.EraseRoute+id+"?reason="+url.QueryEscape(e.Reason), nil,
		new(any)); err != nil {
		return fmt.Errorf("erase schema %s: %w", id, err)
	}
	return a.Show(e, func(p *connect.Page, _ bool) { p.Line("erased schema %s on %s", id, e.Cluster) })
}
