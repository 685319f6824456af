package topics

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// deletedTopics holds the deleted topics that can be undeleted, the oldest first. If the cluster keeps no deleted
// topics, noneKept says why.
type deletedTopics struct {
	*App
	all      []reassignment.DeletedTopic
	noneKept string
}

func fetchDeleted(ctx context.Context, a *App) (deletedTopics, error) {
	found := deletedTopics{App: a}
	deletions, err := ops.Deletions(ctx, a.Conn)
	switch {
	case errors.Is(err, ops.ErrNoSuchReport):
		found.noneKept = fmt.Sprintf("Deletions on %s are final: a broker there is not Holdfast.", a.Target)
	case err != nil:
		return found, fmt.Errorf("ask for the deleted topics: %w", err)
	case deletions.KeptForMs == 0:
		found.noneKept = fmt.Sprintf("Deletions on %s are final: %s", a.Target, whyNoneKept)
	}
	found.all = deletions.Topics
	return found, nil
}

// matching returns the deleted topics that match the names and globs, or all of them if `names` is empty. A plain
// name without a match is an error, but a glob without a match is not.
func (d deletedTopics) matching(names []string) ([]reassignment.DeletedTopic, error) {
	for _, name := range names {
		if _, err := path.Match(name, ""); err != nil && command.IsPattern(name) {
			return nil, failure.Usagef("%q is not a valid pattern; use * for any characters, ? for one, [ab] for a or b", name)
		}
		if !command.IsPattern(name) && !slices.ContainsFunc(d.all, func(t reassignment.DeletedTopic) bool { return t.Topic == name }) {
			return nil, d.notKept("is called " + display.Clean(name))
		}
	}
	list := []reassignment.DeletedTopic{}
	for _, t := range d.all {
		chooses := func(name string) bool {
			is, _ := path.Match(name, t.Topic) // The pattern was validated above.
			return is
		}
		if len(names) == 0 || slices.ContainsFunc(names, chooses) {
			list = append(list, t)
		}
	}
	return list, nil
}

// chosen returns the deleted topics that match `names` and, if it is not empty, the topic id `id`. It fails if
// there are none.
func (d deletedTopics) chosen(names []string, id string) ([]reassignment.DeletedTopic, error) {
	list, err := d.matching(names)
	if err != nil {
		return nil, err
	}
	what := "matches " + display.Clean(display.SomeNames(names))
	if id != "" {
		list = slices.DeleteFunc(list, func(t reassignment.DeletedTopic) bool { return t.ID != id })
		what += " and has the id " + id
	}
	if len(list) == 0 {
		return nil, d.notKept(what)
	}
	return list, nil
}

func (d deletedTopics) notKept(what string) error {
	err := fmt.Errorf("no deleted topic on %s %s", d.Target, what)
	if d.noneKept != "" && len(d.all) == 0 {
		return failure.WithFix(err, "%s", d.noneKept)
	}
	return failure.WithFix(err, "`%s` shows those that are kept, and `%s` when others were purged.",
		commandHere(d.App, "topic list").With("--deleted"), commandHere(d.App, "loss list"))
}

// idFlag adds --id, which selects a deleted topic by its topic id, with shell completion.
func idFlag(a *App, cmd *cobra.Command, id *string, usage string) {
	cmd.Flags().StringVar(id, "id", "", usage)
	a.CompleteFlag(cmd, "id", completeDeleted(a, func(t reassignment.DeletedTopic, named []string) string {
		if len(named) > 0 && !slices.Contains(named, t.Topic) {
			return ""
		}
		return t.ID
	}))
}

// checkID validates --id. It also rejects an empty value, as from an unset variable, which would otherwise select
// other topics.
func checkID(cmd *cobra.Command, id string) error {
	if _, err := kafka.ParseUUID(id); cmd.Flags().Changed("id") && err != nil {
		return failure.Usagef("--id %q: expected the id of a topic, as `holdfast topic list --deleted` shows it", id)
	}
	return nil
}

func completeDeletedNames(a *App) cobra.CompletionFunc {
	return completeDeleted(a, func(t reassignment.DeletedTopic, _ []string) string { return t.Topic })
}

// completeDeleted returns a shell completion that offers the result of `word` for each deleted topic, skipping
// empty results.
func completeDeleted(a *App, word func(t reassignment.DeletedTopic, named []string) string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, toComplete string) ([]string, cobra.ShellCompDirective) {
		return a.Complete(cmd, toComplete, func(ctx context.Context, _ *kadm.Client) (words []string, err error) {
			deletions, err := ops.Deletions(ctx, a.Conn)
			for _, t := range deletions.Topics {
				if w := word(t, args); w != "" {
					words = append(words, w)
				}
			}
			slices.Sort(words)
			return slices.Compact(words), err
		})
	}
}

func partialText(t reassignment.DeletedTopic) string {
	return fmt.Sprintf("%s with the id %s is a partial copy: it may lack records of its original", display.Clean(t.Topic), t.ID)
}

// listDeleted implements `topic list --deleted`.
func listDeleted(ctx context.Context, a *App, names []string) error {
	deleted, err := fetchDeleted(ctx, a)
	if err != nil {
		return err
	}
	list, err := deleted.matching(names)
	if err != nil {
		return err
	}
	if deleted.noneKept != "" {
		a.Talk("%s", deleted.noneKept)
	}
	rows := make([]any, len(list))
	for i := range list {
		rows[i] = list[i]
		if list[i].Partial {
			a.Say("warning: %s", partialText(list[i]))
		}
	}
	return a.Print(command.Listing{Value: list, Rows: rows, Text: func(wide bool) error {
		header := []any{"NAME", "PARTITIONS", "SIZE", "DELETED", "KEPT-UNTIL", "ID"}
		tiered := ops.TieredTopics(ctx, a.Conn)
		if wide {
			header = append(header, "BY", "NAME-REUSED")
		}
		var grid [][]any
		for _, t := range list {
			row := []any{t.Topic, t.Partitions, keptSizeText(t.Bytes, t.ID, tiered), timeText(t.DeletedAt), timeText(t.KeptUntil), t.ID}
			if wide {
				row = append(row, display.Dash(access.UserText(t.By, t.ByName)), t.Reused)
			}
			grid = append(grid, row)
		}
		return a.Grid(header, grid)
	}})
}
