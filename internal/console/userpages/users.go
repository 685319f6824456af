package userpages

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/console"
	"holdfast/internal/ops"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/protocol/kafka"
)

// user is a principal that has SCRAM credentials, ACLs or both. Users who authenticate with a certificate or a
// token have no SCRAM credentials.
type user struct {
	Name       string
	Login      string // Login is the name under which the SCRAM credentials are stored, or empty if there are none.
	Mechanisms []string
	Rules      int // Rules counts the user's ACLs. A row of the ACL page has one for each operation.
}

type usersPage struct {
	Mode      aclMode
	List      []*user
	Pager     console.Pager
	Total     int
	MayChange bool
}

func users(r *console.Request) error {
	all, err := console.Cached(r, "users", cacheTTL, func(ctx context.Context) ([]*user, error) { return loadUsers(ctx, r) })
	if err != nil {
		return err
	}
	data := usersPage{Mode: modeOf(r), Total: len(all), MayChange: may(r, kadm.OpAlter)}
	data.List, data.Pager = console.Paginate(r, slices.DeleteFunc(slices.Clone(all), func(u *user) bool { return !r.Matches(u.Name) }))
	var actions []console.Link
	if data.MayChange {
		actions = []console.Link{{Title: "Grant a role", URL: "/change/grant-role"},
			{Title: "Create a user", URL: "/change/create-user", Class: "primary"}}
	}
	return render(r, "Users", "users", data, actions...)
}

func loadUsers(ctx context.Context, r *console.Request) ([]*user, error) {
	described, err := r.Admin.DescribeUserSCRAMs(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the users: %w", err)
	}
	lines, err := accessadmin.ACLLines(ctx, r.Conn.Client, accessadmin.ACLFilter{})
	if err != nil {
		return nil, fmt.Errorf("list the ACLs: %w", err)
	}
	found := map[string]*user{}
	for name, d := range described {
		if d.Err != nil {
			return nil, fmt.Errorf("user %q: %w", name, &ops.BrokerError{Err: d.Err, Message: d.ErrMessage})
		}
		name = accessadmin.ShownName(kafka.Principal("User:" + name))
		found[name] = &user{Name: name}
		for _, c := range d.CredInfos {
			found[name].Mechanisms = append(found[name].Mechanisms, c.Mechanism.String())
		}
		slices.Sort(found[name].Mechanisms)
		found[name].Login = d.User
	}
	for _, l := range lines {
		if found[l.User] == nil {
			found[l.User] = &user{Name: l.User}
		}
		found[l.User].Rules += len(l.Operations)
	}
	return slices.SortedFunc(maps.Values(found), func(x, y *user) int { return cmp.Compare(x.Name, y.Name) }), nil
}

type quotasPage struct {
	List  []accessadmin.QuotaLine
	Pager console.Pager
	Total int
	// Throttled has the first throttledShown of the throttled clients that match the search, and More counts the rest.
	Throttled []accessadmin.ThrottledLine
	More      int
	Unknown   []string // The reasons why throttled clients may be missing.
	MayChange bool
}

const throttledShown = 50

// loadQuotas returns the page with all quotas and throttled clients, before the search and the paging are applied.
func loadQuotas(ctx context.Context, r *console.Request) (quotasPage, error) {
	described, err := r.Admin.DescribeClientQuotas(ctx, false, nil)
	if err != nil {
		return quotasPage{}, err
	}
	throttled, lines := accessadmin.ReadThrottled(ctx, r.Conn), accessadmin.QuotaLines(described)
	return quotasPage{List: lines, Total: len(lines), Throttled: throttled.Lines(nil), Unknown: throttled.Unknown}, nil
}

func quotas(r *console.Request) error {
	data, err := console.Cached(r, "quotas", cacheTTL, func(ctx context.Context) (quotasPage, error) { return loadQuotas(ctx, r) })
	if err != nil {
		return fmt.Errorf("list the quotas: %w", err)
	}
	throttled := slices.DeleteFunc(slices.Clone(data.Throttled), func(l accessadmin.ThrottledLine) bool {
		return !slices.ContainsFunc([]string{l.User, l.ClientID, l.Address, l.Quota}, r.Matches)
	})
	data.Throttled, data.More = throttled[:min(len(throttled), throttledShown)], max(0, len(throttled)-throttledShown)
	data.List, data.Pager = console.Paginate(r, slices.DeleteFunc(slices.Clone(data.List), func(l accessadmin.QuotaLine) bool {
		return !slices.ContainsFunc([]string{l.User, l.ClientID, l.Address, l.Quota}, r.Matches)
	}))
	var actions []console.Link
	if data.MayChange = may(r, kadm.OpAlterConfigs); data.MayChange {
		actions = []console.Link{{Title: "Set a quota", URL: "/change/set-quota", Class: "primary"}}
	}
	return render(r, "Quotas", "quotas", data, actions...)
}
