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
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/shell"
)

const (
	// While waiting for the cluster, the pause between two polls doubles from pauseFirst to pauseLast.
	pauseFirst = 50 * time.Millisecond
	pauseLast  = time.Second
	// progressEvery is how often a long step reports its progress.
	progressEvery = 5 * time.Second
)

// Link is a client for one mirror link of the cluster that Conn is connected to.
type Link struct {
	Conn *ops.Conn
	Name string
	// Wait is the timeout for each wait for the cluster.
	Wait time.Duration
	// OnProgress receives progress messages and warnings during long steps. It may be nil.
	OnProgress func(text string)
}

// TopicSelector selects topics by a pattern. The zero value selects all topics except internal ones.
type TopicSelector struct {
	text    string
	pattern mirrorcall.Pattern
}

// ParseSelector parses a regular expression for topic names.
func ParseSelector(text string) (TopicSelector, error) {
	pattern, err := mirrorcall.ParsePattern(text)
	if err != nil {
		return TopicSelector{}, fmt.Errorf(`%s is not a regular expression for the names of topics, such as orders,payments or 'shop\..*'`,
			Quoted(text))
	}
	return TopicSelector{text, pattern}, nil
}

// Without returns a selector that also excludes the topics matching the pattern `text`.
func (c TopicSelector) Without(text string) (TopicSelector, error) {
	if _, err := ParseSelector(text); err != nil {
		return TopicSelector{}, err
	}
	both := mirrorcall.Excluding(cmp.Or(c.text, ".*"), text)
	if _, excluded := mirrorcall.SplitPattern(both); excluded != text {
		return TopicSelector{}, fmt.Errorf("%s cannot be stored beside another pattern; write it more simply", Quoted(text))
	}
	return ParseSelector(both)
}

// Quoted returns a pattern in quotes, as the user typed it and safe for a terminal. Formatting with %q would double
// its backslashes.
func Quoted(pattern string) string {
	chosen, excluded := mirrorcall.SplitPattern(pattern)
	if excluded == "" {
		return `"` + display.Clean(pattern) + `"`
	}
	return fmt.Sprintf(`"%s" without "%s"`, display.Clean(chosen), display.Clean(excluded))
}

// IsAll reports whether no pattern was given.
func (c TopicSelector) IsAll() bool { return c.text == "" }

// String returns the pattern, or "" if all topics are selected.
func (c TopicSelector) String() string { return c.text }

func (c TopicSelector) has(name string, t mirrorsource.Topic) bool {
	if c.IsAll() {
		return !mirrorcall.IsInternalTopic(name, t)
	}
	return c.pattern.Matches(name, t)
}

// atSource returns the sorted names of the source's topics that the selector matches.
func (c TopicSelector) atSource(cluster mirrorsource.Cluster) (names []string) {
	for name, t := range cluster.Topics {
		if c.has(name, t) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// here returns the link's local topics that the selector matches, sorted by name.
func (c TopicSelector) here(s mirrorcall.Status) []mirrorcall.Topic {
	topics := slices.DeleteFunc(slices.Clone(s.Topics), func(t mirrorcall.Topic) bool { return !c.has(t.Name, mirrorsource.Topic{}) })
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

// call sends a call about the link to a broker. If the source cannot be used, the returned error includes advice on
// how to fix that.
func (l Link) call(ctx context.Context, call mirrorcall.Call) (mirrorcall.Reply, error) {
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, ops.CallTimeout+ops.TimeoutOverhead)
	defer cancel()
	call.Link = l.Name
	a, err := ops.CallLink(ctx, l.Conn, call)
	if a.Error == nil {
		return a, err
	}
	if a.Error.Cause == mirrorsource.NoSettings {
		if unknown := l.Unknown(ctx); unknown != nil {
			return a, unknown
		}
	}
	err = fmt.Errorf("link %s: %w", l.Name, a.Error)
	switch a.Error.Cause {
	case mirrorsource.NoSettings, mirrorsource.Unreachable, mirrorsource.LoginRefused, mirrorsource.Forbidden, mirrorsource.OtherCluster:
		return a, failure.WithFix(err, "%s.", mirrorstatus.Fix(l.Name, a.Error.Cause))
	}
	return a, err
}

// Unknown returns an error that lists the existing links if the cluster has no link with this name. It returns nil
// if the link exists or the cluster does not reply, because it only serves to explain an earlier failure.
func (l Link) Unknown(ctx context.Context) error {
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, ops.RequestTimeout)
	defer cancel()
	all, err := ops.Mirrors(ctx, l.Conn, "")
	names := all.Unused
	for _, s := range all.Links {
		names = append(names, s.Name)
	}
	if err == nil && !slices.Contains(names, l.Name) {
		slices.Sort(names)
		why := mirrorsource.Errorf(NoLink, "%s has no link %q; its links: %s", l.Conn.Target, l.Name,
			cmp.Or(strings.Join(names, ", "), "none"))
		return failure.WithFix(why, "%s.", Fix(l.Name, NoLink))
	}
	return nil
}

// find returns the link's status, and whether the cluster has the link.
func (l Link) find(ctx context.Context) (_ mirrorcall.Status, found bool, _ error) {
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, ops.RequestTimeout)
	defer cancel()
	all, err := ops.Mirrors(ctx, l.Conn, l.Name)
	if err != nil || len(all.Links) == 0 {
		return mirrorcall.Status{}, false, err
	}
	return all.Links[0], true, nil
}

// Status returns the link's status. It fails if the link is unknown or has not been used to copy anything.
func (l Link) Status(ctx context.Context) (mirrorcall.Status, error) {
	s, found, err := l.find(ctx)
	if err == nil && !found {
		err = cmp.Or(l.Unknown(ctx), failure.WithFix(fmt.Errorf("link %s copies nothing at %s", l.Name, l.Conn.Target),
			"`%s` is the first step.", shell.Holdfast("mirror check", l.Name)))
	}
	return s, err
}

// StatusCommand returns the command that shows the status of a link.
func StatusCommand(link string) shell.Command { return shell.Holdfast("mirror status", link) }

func (l Link) progressf(format string, args ...any) {
	if l.OnProgress != nil {
		l.OnProgress(fmt.Sprintf(format, args...))
	}
}

// await calls `poll` at least once, and repeats the call until `poll` returns an empty `waits`. When Link.Wait has
// elapsed, await returns the last `waits`. A failed call is also repeated, for example during a leader election,
// unless waiting cannot fix the error.
func (l Link) await(ctx context.Context, poll func() (waits string, _ error)) (string, error) {
	now := l.Conn.Clock
	began := now.Now()
	toldAt := began.Add(ops.WaitNoticeDelay - progressEvery)
	for pause := pauseFirst; ; pause = min(2*pause, pauseLast) {
		waits, err := poll()
		_, isFinal := errors.AsType[*failure.Failure](err)
		switch {
		case isFinal, errors.Is(err, kerr.ClusterAuthorizationFailed), err == nil && waits == "", now.Since(began) >= l.Wait:
			return waits, err
		case err != nil:
			waits = err.Error()
		}
		if now.Since(toldAt) >= progressEvery {
			l.progressf("waiting: %s", waits)
			toldAt = now.Now()
		}
		if !clock.Wait(ctx, now, pause, nil) {
			return waits, ctx.Err()
		}
	}
}
