package userpages

import (
	"context"
	"embed"
	"html/template"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

//go:embed *.html
var templates embed.FS

// cacheTTL is how long results are cached. These pages do not refresh themselves, because every refresh by a user
// without permission would add a line to the audit log.
const cacheTTL = 2 * time.Second

var tabs = []console.Link{{Title: "Users", URL: "/users"}, {Title: "ACLs", URL: "/rules"},
	{Title: "Quotas", URL: "/quotas", If: console.AllowedOnCluster(access.DescribeConfigs)}}

// Pages returns the page set for users, ACLs and quotas.
func Pages() console.PageSet {
	return dialog.AddTo(console.PageSet{
		Templates: templates,
		Funcs: template.FuncMap{"join": func(list []string) string { return strings.Join(list, ", ") }, "has": slices.Contains[[]string],
			"deleteACLURL": deleteACLURL, "quotaQuery": quotaQuery},
		Nav: []console.Link{{Title: "Users and ACLs", URL: "/users", If: console.AllowedOnCluster(access.Describe)}},
		Routes: map[string]func(*console.Request) error{
			"GET /users": users, "GET /rules": rules, "GET /rules/refused": showDenied, "GET /quotas": quotas,
		},
	}, map[string]dialog.Opener{
		"/change/create-user":   createUser,
		"/change/user-password": changePassword,
		"/change/delete-user":   deleteUser,
		"/change/grant-role":    grantRole,
		"/change/create-acl":    createACL,
		"/change/delete-acl":    deleteACL,
		"/change/set-quota":     setQuota,
		"/change/delete-quota":  deleteQuota,
	})
}

func render(r *console.Request, title, template string, data any, actions ...console.Link) error {
	return r.Render(console.Page{Title: title, Section: "/users", Tabs: tabs, Template: template, Data: data, Actions: actions})
}

// may reports whether the user is known to have a permission on the cluster. Pages offer only the changes that the user
// may make.
func may(r *console.Request, op kadm.ACLOperation) bool {
	is, err := r.MayOnCluster(op)
	return err == nil && is
}

// report returns the access report, which says whether ACLs are enforced and which principals they would deny.
func report(r *console.Request) (accessadmin.AccessReport, error) {
	return console.Cached(r, "access report", cacheTTL, func(ctx context.Context) (accessadmin.AccessReport, error) {
		return readAccessReport(ctx, r)
	})
}

func readAccessReport(ctx context.Context, r *console.Request) (accessadmin.AccessReport, error) {
	m, err := r.Admin.BrokerMetadata(ctx) // Only the cluster id is used; the broker list may be minutes old.
	if err == nil {
		m.Brokers, err = r.Brokers()
	}
	if err != nil {
		return accessadmin.AccessReport{}, err
	}
	endpoints, err := r.AdminEndpoints()
	if err != nil {
		return accessadmin.AccessReport{}, err
	}
	return accessadmin.Report(ctx, m, endpoints)
}

// aclMode is the data of the notice above the user and ACL lists, which says whether ACLs are enforced. The lists
// would be misleading without that fact.
type aclMode struct {
	accessadmin.AccessReport
	// Unknown, if not empty, is the reason why the ACL mode could not be determined.
	Unknown string
	// IsAnonymous is true if the visitor is not logged in. Unless ACLs are enforced, the brokers report every operation
	// as authorized, but they let only administrators change users and ACLs.
	IsAnonymous bool
}

func modeOf(r *console.Request) aclMode {
	found, err := report(r)
	if err != nil {
		return aclMode{Unknown: err.Error()}
	}
	return aclMode{AccessReport: found, IsAnonymous: r.User == kafka.Anonymous}
}
