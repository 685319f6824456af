package cutover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/mirrored"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/shell"
)

const (
	// The pause between two looks doubles from the first to the last.
	pauseFirst = 50 * time.Millisecond
	pauseLast  = time.Second
	// tellEvery is how often a long step says where it stands.
	tellEvery = 5 * time.Second
)

// Link is one link of the cluster that Conn leads to.
type Link struct {
	Conn *ops.Conn
	Name string
	// Wait bounds each wait for the cluster.
	Wait time.Duration
	// Tell hears what a long step is doing; nil: nobody does.
	Tell func(text string)
}

// Choice is some topics. The zero value is all.
type Choice struct {
	text    string
	pattern mirrorcall.Pattern
}

// Choose reads a pattern.
func Choose(text string) (Choice, error) {
	pattern, err := mirrorcall.ParsePattern(text)
	if err != nil {
		return Choice{}, fmt.Errorf(`%s is not a regular expression for the names of topics, such as orders,payments or 'shop\..*'`,
			Quoted(text))
	}
	return Choice{text, pattern}, nil
}

// Without leaves the topics out that match another pattern.
func (c Choice) Without(text string) (Choice, error) {
	if _, err := Choose(text); err != nil {
		return Choice{}, err
	}
	both := mirrorcall.Excluding(cmp.Or(c.text, ".*"), text)
	if _, excluded := mirrorcall.SplitPattern(both); excluded != text {
		return Choice{}, fmt.Errorf("%s cannot be stored beside another pattern; write it more simply", Quoted(text))
	}
	return Choose(both)
}

// Quoted is a pattern as it was typed, for a terminal. %q would double its backslashes.
func Quoted(pattern string) string {
	chosen, excluded := mirrorcall.SplitPattern(pattern)
	if excluded == "" {
		return `"` + display.Clean(pattern) + `"`
	}
	return fmt.Sprintf(`"%s" without "%s"`, display.Clean(chosen), display.Clean(excluded))
}

// IsAll reports whether no pattern was given.
func (c Choice) IsAll() bool { return c.text == "" }

// String is the pattern.
func (c Choice) String() string { return c.text }

func (c Choice) has(name string, t source.Topic) bool {
	if c.IsAll() {
		return !mirrorcall.IsOfBrokers(name, t)
	}
	return c.pattern.Chooses(name, t)
}

// atSource are the names of the source's topics, sorted.
func (c Choice) atSource(cluster source.Cluster) (names []string) {
	for name, t := range cluster.Topics {
		if c.has(name, t) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// here are the topics of a link, sorted.
func (c Choice) here(s mirrorcall.Status) []mirrorcall.Topic {
	topics := slices.DeleteFunc(slices.Clone(s.Topics), func(t mirrorcall.Topic) bool { return !c.has(t.Name, source.Topic{}) })
	slices.SortFunc(topics, func(a, b mirrorcall.Topic) int { return strings.Compare(a.Name, b.Name) })
	return topics
}

func namesOf(topics []mirrorcall.Topic) (names []string) {
	for _, t := range topics {
		names = append(names, t.Name)
	}
	return names
}

func copying(topics []mirrorcall.Topic) []mirrorcall.Topic {
	return slices.DeleteFunc(slices.Clone(topics), func(t mirrorcall.Topic) bool { return !t.IsCopying() })
}

func hasPolicy(settings map[string]string, policy string) bool {
	return strings.Contains(settings["cleanup.policy"], policy)
}

func isCompacted(t mirrorcall.Topic) bool { return hasPolicy(t.Settings, "compact") }

// call adds the cure to what is wrong with the source.
func (l Link) call(ctx context.Context, call mirrorcall.Call) (mirrorcall.Answer, error) {
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, ops.CallMax+ops.SilenceMax)
	defer cancel()
	call.Link = l.Name
	a, err := ops.CallLink(ctx, l.Conn, call)
	if a.Error == nil {
		return a, err
	}
	if a.Error.Cause == source.NoSettings {
		if unknown := l.Unknown(ctx); unknown != nil {
			return a, unknown
		}
	}
	err = fmt.Errorf("link %s: %w", l.Name, a.Error)
	switch a.Error.Cause {
	case source.NoSettings, source.Unreachable, source.LoginRefused, source.Forbidden, source.OtherCluster:
		return a, failure.WithFix(err, "%s.", mirrored.Cure(l.Name, a.Error.Cause))
	}
	return a, err
}

// Unknown is the error for a name that is no link of this cluster. It is nil if it is one, or if the cluster does not say:
// it only explains what has failed already.
func (l Link) Unknown(ctx context.Context) error {
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, ops.AnswerMax)
	defer cancel()
	all, err := ops.Mirrors(ctx, l.Conn, "")
	names := all.Unused
	for _, s := range all.Links {
		names = append(names, s.Name)
	}
	if err == nil && !slices.Contains(names, l.Name) {
		slices.Sort(names)
		why := source.Errorf(NoLink, "%s has no link %q; its links: %s", l.Conn.Target, l.Name, cmp.Or(strings.Join(names, ", "), "none"))
		return failure.WithFix(why, "%s.", Cure(l.Name, NoLink))
	}
	return nil
}

// find is the status of the link, if the cluster has it.
func (l Link) find(ctx context.Context) (_ mirrorcall.Status, found bool, _ error) {
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, ops.AnswerMax)
	defer cancel()
	all, err := ops.Mirrors(ctx, l.Conn, l.Name)
	if err != nil || len(all.Links) == 0 {
		return mirrorcall.Status{}, false, err
	}
	return all.Links[0], true, nil
}

// Status fails for a link that copies nothing.
func (l Link) Status(ctx context.Context) (mirrorcall.Status, error) {
	s, found, err := l.find(ctx)
	if err == nil && !found {
		err = cmp.Or(l.Unknown(ctx), failure.WithFix(fmt.Errorf("link %s copies nothing at %s", l.Name, l.Conn.Target),
			"`%s` is the first step.", shell.Holdfast("mirror check", l.Name)))
	}
	return s, err
}

// StatusCommand is the one that shows a link.
func StatusCommand(link string) shell.Command { return shell.Holdfast("mirror status", link) }

func (l Link) tell(format string, args ...any) {
	if l.Tell != nil {
		l.Tell(fmt.Sprintf(format, args...))
	}
}

// await looks at least once, and until look waits for nothing. It returns what that still waits for when the time is over.
// A look that fails is repeated, as during an election, unless waiting cannot help.
func (l Link) await(ctx context.Context, look func() (waits string, _ error)) (string, error) {
	now := l.Conn.Clock
	began := now.Now()
	toldAt := began.Add(ops.Patience - tellEvery)
	for pause := pauseFirst; ; pause = min(2*pause, pauseLast) {
		waits, err := look()
		_, isFinal := errors.AsType[*failure.Failure](err)
		switch {
		case isFinal, errors.Is(err, kerr.ClusterAuthorizationFailed), err == nil && waits == "", now.Since(began) >= l.Wait:
			return waits, err
		case err != nil:
			waits = err.Error()
		}
		if now.Since(toldAt) >= tellEvery {
			l.tell("waiting: %s", waits)
			toldAt = now.Now()
		}
		if !clock.Wait(ctx, now, pause, nil) {
			return waits, ctx.Err()
		}
	}
}
