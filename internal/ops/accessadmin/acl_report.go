package accessadmin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/serving/report"
)

// AccessReport combines, from all brokers, the ACL mode and the requests that the ACLs deny or would deny.
type AccessReport struct {
	Mode    string           `json:"mode"`
	Since   time.Time        `json:"since,omitzero"` // Since is the time from which all brokers have been observing requests.
	Refused []RefusedUser    `json:"refused"`
	Lost    int64            `json:"lost,omitempty"` // Lost counts the denials that brokers had no room to record.
	Unasked map[int32]string `json:"unasked,omitempty"`
	// Open lists the brokers that do not enforce ACLs although other brokers do. Mode is then the mode of the open
	// brokers.
	Open []int32 `json:"open_brokers,omitempty"`
	// ThroughGroups lists the permissions that users have used through ACLs for groups. ThroughGroupsLost counts the
	// uses that brokers had no room to record.
	ThroughGroups     []GroupAccess `json:"through_groups,omitempty"`
	ThroughGroupsLost int64         `json:"through_groups_lost,omitempty"`

	incomplete incompleteGroups
}

// Failure returns the reason why the report cannot be relied on, or nil if the report is complete and consistent.
func (r AccessReport) Failure() error {
	switch {
	case len(r.Open) > 0:
		return failure.WithFix(fmt.Errorf("only some brokers enforce ACLs: %s open to every client", display.AreText(r.Open)),
			"A broker with authorizer.class.name in its file always enforces them. Set it in every file or in none.")
	case len(r.Unasked) > 0:
		return failure.WithFix(fmt.Errorf("the report is incomplete: %s", display.Clean(firstReason(r.Unasked))),
			"Do not enforce ACLs yet. `holdfast cluster health` says what is wrong with that broker.")
	}
	return nil
}

// RefusedUser is a principal with requests that the ACLs deny or would deny.
type RefusedUser struct {
	Principal kafka.Principal     `json:"principal"`
	Needs     []MissingPermission `json:"needs"`
	// Steps lists the commands or instructions that grant the user the missing permissions.
	Steps []string `json:"steps"`
}

// MissingPermission is one permission that a principal lacks, with statistics on the affected requests.
type MissingPermission struct {
	Operation string    `json:"operation"`
	Resource  string    `json:"resource"`
	Name      string    `json:"name"`
	Hosts     []string  `json:"hosts"`
	Software  []string  `json:"software,omitempty"`
	Count     int64     `json:"count"`
	Last      time.Time `json:"last"`
	// DeniedFor is the group whose DENY ACL refuses the permission, and Reason says how that ACL applies to the user.
	DeniedFor kafka.Principal `json:"denied_for,omitempty"`
	Reason    string          `json:"reason,omitempty"`
}

// Report fetches the ACL denials that each node has recorded and merges them into one report.
func Report(ctx context.Context, m kadm.Metadata, endpoints []ops.Door) (AccessReport, error) {
	var all []report.AccessStatus
	unasked := map[int32]string{}
	for _, b := range m.Brokers {
		unasked[b.NodeID] = "it has no admin listener"
	}
	for _, r := range ops.ReadEach(ctx, endpoints, report.AccessRoute) {
		switch d := r.From; {
		case d.Cluster != "" && d.Cluster != m.Cluster:
			unasked[d.Broker] = "a broker of another cluster answers at its address"
		case r.Err != nil:
			unasked[d.Broker] = r.Err.Error()
		default:
			delete(unasked, d.Broker)
			all = append(all, r.Value)
		}
	}
	if len(all) == 0 {
		return AccessReport{}, fmt.Errorf("no broker tells what it has seen: %s", firstReason(unasked))
	}
	r := joinAccess(all)
	r.Unasked = unasked
	r.ThroughGroups, r.ThroughGroupsLost = joinGroupAccess(all)
	r.incomplete = joinIncompleteGroups(all)
	return r, nil
}

func firstReason(unasked map[int32]string) string {
	for _, id := range slices.Sorted(maps.Keys(unasked)) {
		return fmt.Sprintf("broker %d: %s", id, unasked[id])
	}
	return "there is none"
}

// joinAccess merges the access statuses of several brokers into one report.
func joinAccess(all []report.AccessStatus) AccessReport {
	r := AccessReport{Mode: all[0].Mode, Refused: []RefusedUser{}}
	users := map[kafka.Principal]map[refusedKey]*MissingPermission{}
	var logins []string
	enforcing := slices.ContainsFunc(all, func(s report.AccessStatus) bool { return s.Mode == config.SecurityEnforce })
	for _, s := range all {
		r.Lost += s.Lost
		logins = append(logins, s.Logins...)
		if s.Mode != config.SecurityEnforce && enforcing {
			r.Open = append(r.Open, int32(s.Broker))
		}
		if r.Mode == config.SecurityEnforce {
			r.Mode = s.Mode
		}
		if s.Mode == config.SecurityObserve && s.Since.After(r.Since) {
			r.Mode, r.Since = s.Mode, s.Since
		}
		for _, x := range s.Refusals {
			if users[x.Principal] == nil {
				users[x.Principal] = map[refusedKey]*MissingPermission{}
			}
			key := refusedKey{flagWord(x.Operation), flagWord(x.Resource), x.Name}
			need := users[x.Principal][key]
			if need == nil {
				need = &MissingPermission{Operation: key.operation, Resource: key.resource, Name: key.name}
				users[x.Principal][key] = need
			}
			need.Count += x.Count
			if x.DeniedFor != "" {
				need.DeniedFor, need.Reason = x.DeniedFor, x.Reason
			}
			need.Hosts = appendUnique(need.Hosts, x.Host)
			need.Software = appendUnique(need.Software, x.Software)
			if x.Last.After(need.Last) {
				need.Last = x.Last
			}
		}
	}
	slices.Sort(logins)
	slices.Sort(r.Open)
	for _, principal := range slices.Sorted(maps.Keys(users)) {
		u := RefusedUser{Principal: principal}
		for _, need := range users[principal] {
			if !isImplied(users[principal], need) {
				u.Needs = append(u.Needs, *need)
			}
		}
		slices.SortFunc(u.Needs, func(a, b MissingPermission) int {
			return cmp.Or(strings.Compare(a.Resource, b.Resource), strings.Compare(a.Name, b.Name), strings.Compare(a.Operation,
				b.Operation))
		})
		if u.Steps = grantCommands(u); principal == kafka.Anonymous {
			u.Steps = loginSteps(slices.Compact(logins))
		}
		r.Refused = append(r.Refused, u)
	}
	return r
}

type refusedKey struct{ operation, resource, name string }

func appendUnique(list []string, text string) []string {
	if text == "" || slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}

// flagWord converts a Kafka enum name to the form that the flags of `acl create` take.
func flagWord(name string) string { return strings.ReplaceAll(strings.ToLower(name), "_", "-") }

// isImplied reports whether granting another of the user's missing permissions would also grant n, as READ implies
// DESCRIBE.
func isImplied(needs map[refusedKey]*MissingPermission, n *MissingPermission) bool {
	if n.DeniedFor != "" {
		return false
	}
	stronger := map[string][]string{"describe": {"read", "write", "delete", "alter"}, "describe-configs": {"alter-configs"}}
	for _, op := range stronger[n.Operation] {
		if needs[refusedKey{op, n.Resource, n.Name}] != nil {
			return true
		}
	}
	if n.Operation == "idempotent-write" { // WRITE on any topic implies IDEMPOTENT_WRITE.
		for k := range needs {
			if k.operation == "write" && k.resource == "topic" {
				return true
			}
		}
	}
	return false
}

// grantCommands returns the `acl create` commands that grant a user's missing permissions. Resources that need the
// same operations share one command.
func grantCommands(u RefusedUser) (steps []string) {
	if why := ungrantableAdvice("user", strings.TrimPrefix(string(u.Principal), "User:")); why != "" {
		return []string{why}
	}
	type place struct{ resource, name string }
	operations := map[place][]string{}
	var order []place
	for _, n := range u.Needs {
		if n.DeniedFor != "" { // An ALLOW ACL would not help.
			steps = appendUnique(steps, fmt.Sprintf("# %s: see `%s`", n.Reason, shell.Holdfast("acl list", string(n.DeniedFor))))
			continue
		}
		p := place{n.Resource, n.Name}
		if why := ungrantableAdvice(p.resource, p.name); why != "" {
			steps = appendUnique(steps, why)
			continue
		}
		if operations[p] == nil {
			order = append(order, p)
		}
		operations[p] = append(operations[p], n.Operation)
	}
	flags := map[string][]any{}
	var sets []string
	for _, p := range order {
		set := strings.Join(operations[p], ",")
		if flags[set] == nil {
			sets = append(sets, set)
		}
		flags[set] = append(flags[set], "--"+p.resource)
		if p.resource != "cluster" {
			flags[set] = append(flags[set], access.Name{Pattern: access.Literal, Text: p.name})
		}
	}
	for _, set := range sets {
		steps = append(steps, shell.Holdfast("acl create", UserArgument(u.Principal)).With("--allow", set).With(flags[set]...).String())
	}
	return steps
}

// ungrantableAdvice returns advice for a user or resource name for which no command can create an ACL, and "" for
// any other name. The advice omits the name, because users paste these lines into a shell.
func ungrantableAdvice(what, name string) string {
	switch {
	case name == access.Wildcard:
		return fmt.Sprintf("# rename the %s whose name is *: an ACL for it would be one for every %s", what, what)
	// JSON replaces invalid UTF-8 with RuneError.
	case name == "", !shell.CanPass(name), strings.ContainsRune(name, utf8.RuneError):
		return fmt.Sprintf("# rename each %s whose name is empty, has a NUL or is not UTF-8: no command can name it", what)
	}
	return ""
}

// loginSteps returns instructions for making anonymous clients authenticate. It suggests no ACL, because an ACL for
// all anonymous clients would protect nothing.
func loginSteps(logins []string) []string {
	if len(logins) == 0 {
		return []string{"add a listener where clients log in, such as SASL_SSL, to listeners in the configuration of each broker",
			"create a user for each program (`holdfast user create NAME`), and let it connect there"}
	}
	return []string{"create a user for each program: `holdfast user create NAME`",
		"let it connect with that login to " + strings.Join(logins, " or ")}
}
