package doctor

import (
	"fmt"
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
)

// failingUsersShown limits how many users with failing logins get advice of their own.
const failingUsersShown = 5

// adviceOnLogins names the users whose logins keep failing. A stranger can make them fail, so this is only advice, and a
// broker that does not report them leaves the verdict as it is.
func adviceOnLogins(stats ops.UserStats) (list []finding.Finding) {
	failing := stats.Failing()
	for _, u := range failing[:min(len(failing), failingUsersShown)] {
		why := append([]string{display.FailedLogins(u.Failing)}, stats.Gaps()...)
		list = append(list, finding.LoginsFail.With(finding.Finding{Names: []string{u.Name},
			Text: fmt.Sprintf("the logins of user %s keep failing", display.Clean(u.Name)), Why: strings.Join(why, "; "),
			Fix: finding.LoginsFail.PlainRemedy()}))
	}
	if more := len(failing) - len(list); more > 0 {
		list = append(list, finding.LoginsFail.With(finding.Finding{
			Text: fmt.Sprintf("the logins of %s keep failing", units.Plural(more, "more user")),
			Why:  fmt.Sprintf("the doctor names only %d", len(list)), Commands: []string{"holdfast user list"}}))
	}
	return list
}
