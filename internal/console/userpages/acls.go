package userpages

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/console"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/security/access"
)

type rulesPage struct {
	Mode aclMode
	// Choice describes the active ACL filter in words. It is empty if all ACLs are listed.
	Choice    string
	List      []accessadmin.ACLLine
	Pager     console.Pager
	Total     int
	MayChange bool
	// OmitsGroups is true if the filter names a user, to whom the ACLs of groups may also apply.
	OmitsGroups bool
}

// aclFilterOf builds an ACL filter from the query parameters, as `holdfast acl list` does from its arguments. It
// also returns a description of the filter.
func aclFilterOf(r *console.Request) (c accessadmin.ACLFilter, words string) {
	var parts []string
	for _, part := range []struct {
		parameter string
		list      *[]string
	}{{"user", &c.Users}, {"topic", &c.Topics}, {"group", &c.Groups}} {
		if name := r.FormValue(part.parameter); name != "" {
			*part.list, parts = []string{name}, append(parts, part.parameter+" "+name)
		}
	}
	return c, strings.Join(parts, " and ")
}

func rules(r *console.Request) error {
	choice, words := aclFilterOf(r)
	all, err := console.Cached(r, fmt.Sprintf("rules %q", choice), cacheTTL, func(ctx context.Context) ([]accessadmin.ACLLine, error) {
		return accessadmin.ACLLines(ctx, r.Conn.Client, choice)
	})
	if err != nil {
		return fmt.Errorf("list the ACLs: %w", err)
	}
	data := rulesPage{Mode: modeOf(r), Choice: words, Total: len(all)}
	data.OmitsGroups = len(choice.Users) > 0 && !strings.HasPrefix(choice.Users[0], access.GroupPrefix)
	data.List, data.Pager = console.Paginate(r, slices.DeleteFunc(slices.Clone(all), func(l accessadmin.ACLLine) bool {
		return !slices.ContainsFunc([]string{l.User, l.Resource, l.Name, l.Host}, r.Matches)
	}))
	var actions []console.Link
	if data.MayChange = may(r, kadm.OpAlter); data.MayChange {
		query := ""
		if user := r.FormValue("user"); user != "" {
			query = "?user=" + url.QueryEscape(user)
		}
		actions = []console.Link{{Title: "Create an ACL", URL: "/change/create-acl" + query},
			{Title: "Grant a role", URL: "/change/grant-role" + query, Class: "primary"}}
	}
	return render(r, "ACLs", "rules", data, actions...)
}

// neededPermission is one row of the access report: a permission that a user lacks. The last row of each user also
// has the steps that grant the permissions.
type neededPermission struct {
	User string
	accessadmin.MissingPermission
	Steps []string
}

type refusedPage struct {
	Mode  aclMode
	List  []neededPermission
	Pager console.Pager
}

// showDenied renders the requests that the ACLs deny or would deny, like `holdfast acl report`.
func showDenied(r *console.Request) error {
	sees, err := r.MaySeeCluster()
	if err == nil && !sees {
		err = kerr.ClusterAuthorizationFailed
	}
	if err != nil {
		return fmt.Errorf("ask who would be refused: %w", err)
	}
	access, err := report(r)
	if err != nil {
		return err
	}
	var all []neededPermission
	for _, u := range access.Refused {
		for i, n := range u.Needs {
			all = append(all, neededPermission{User: strings.TrimPrefix(string(u.Principal), "User:"), MissingPermission: n})
			if i == len(u.Needs)-1 {
				all[len(all)-1].Steps = u.Steps
			}
		}
	}
	data := refusedPage{Mode: aclMode{AccessReport: access}}
	data.List, data.Pager = console.Paginate(r, all)
	return render(r, "ACLs", "refused", data)
}
