package security

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
	"holdfast/internal/serving/userstats"
)

// loginsWait bounds the wait for the brokers' reports. It allows for two tries at a frozen broker, and one through
// another broker.
const loginsWait = 5 * ops.DoorAnswerMax

// logins holds what the brokers know of the users' connections and logins.
type logins struct {
	userstats.Cluster
	byName map[string]userstats.Logins
}

func newLogins(c userstats.Cluster) *logins { return &logins{Cluster: c, byName: c.LoginsByName()} }

// readLogins never fails, because users must be listed and deleted also while brokers are down, and in Apache Kafka.
func (a *App) readLogins(ctx context.Context, adm *kadm.Client) *logins {
	ctx, cancel := context.WithTimeout(ctx, loginsWait)
	defer cancel()
	stats, err := ops.ReadUserStats(ctx, a.Conn, adm)
	if err != nil {
		return newLogins(userstats.Sum(nil, []string{display.Clean(err.Error())}))
	}
	return newLogins(stats.Cluster)
}

// userLogins is the key "logins" of a user in JSON.
type userLogins struct {
	userstats.Logins
	KeepFailing bool      `json:"keep_failing"`
	Since       time.Time `json:"since"`
	// IsComplete is false if the counts may be too low, and the last login too early or missing.
	IsComplete bool `json:"complete"`
}

// of returns a user's connections and logins, or nil if no broker has reported.
func (l *logins) of(user string) *userLogins {
	if l.Since.IsZero() {
		return nil
	}
	x := l.byName[userstats.NameOf(user)]
	return &userLogins{Logins: x, KeepFailing: x.Failing.KeepFailing(), Since: l.Since, IsComplete: len(l.Gaps()) == 0}
}

func loginColumns() []any { return []any{"CONNECTIONS", "LAST LOGIN", "FAILED LOGINS"} }

// cells returns the values of loginColumns. It says that there is none of something only if every broker has said so.
func (u *userLogins) cells() []any {
	const unknown = "unknown"
	if u == nil {
		return []any{unknown, unknown, unknown}
	}
	count := func(n int64) string {
		switch {
		case u.IsComplete:
			return fmt.Sprint(n)
		case n == 0:
			return unknown
		}
		return fmt.Sprintf("%d or more", n)
	}
	last := "none"
	switch {
	case u.LastLogin.IsZero() && !u.IsComplete:
		last = unknown
	case !u.IsComplete:
		last = timeText(u.LastLogin) + " or later"
	case !u.LastLogin.IsZero():
		last = timeText(u.LastLogin)
	}
	return []any{count(int64(u.Connections)), last, count(u.FailedLogins)}
}

// noteLogins follows the list of users. It names those of `only` whose logins keep failing, or all such users if `only`
// is nil. These include the users in the brokers' configuration files, which the list lacks.
func (a *App) noteLogins(l *logins, only []string) {
	for _, u := range l.Failing() {
		if only == nil || slices.ContainsFunc(only, func(name string) bool { return userstats.NameOf(name) == u.Name }) {
			a.Talk("note: the logins of user %s keep failing: %s", display.Clean(u.Name), display.FailedLogins(u.Failing))
		}
	}
	if only == nil && l.UnnamedFailures > 0 {
		a.Talk("note: %s named no user with a password", units.Plural(l.UnnamedFailures, "failed login"))
	}
	a.noteCoverage(&l.Cluster)
}

// deletionPlan says whether the users to be deleted are in use. It ends with a line break.
func deletionPlan(l *logins, list []userResult) string {
	var rows [][]any
	for _, r := range list {
		rows = append(rows, append([]any{display.Clean(r.User)}, r.Logins.cells()...))
	}
	text := command.GridText(append([]any{"NAME"}, loginColumns()...), rows)
	for _, line := range coverage(&l.Cluster) {
		text += "note: " + line + "\n"
	}
	return text
}
