package userpages

import (
	"context"
	"embed"
	"html/template"
	"strings"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/ops/rights"
)

//go:embed *.html
var templates embed.FS

// every is how long an answer is used. The pages do not refresh themselves: each look of a user without the
// right would be a line in the audit log.
const every = 2 * time.Second

var tabs = []console.Link{{Title: "Users", URL: "/users"}, {Title: "Access rules", URL: "/rules"}, {Title: "Quotas", URL: "/quotas"}}

// Pages are the pages of users and rules.
func Pages() console.Family {
	return console.Family{
		Templates: templates,
		Funcs:     template.FuncMap{"join": func(list []string) string { return strings.Join(list, ", ") }},
		Nav:       []console.Link{{Title: "Users and rules", URL: "/users"}},
		Routes: map[string]func(*console.Request) error{
			"GET /users": users, "GET /rules": rules, "GET /rules/refused": refused, "GET /quotas": quotas,
		},
	}
}

func render(r *console.Request, title, template string, data any) error {
	return r.Render(console.Page{Title: title, Section: "/users", Tabs: tabs, Template: template, Data: data})
}

// report says whether the rules are enforced, and whom they would refuse.
func report(r *console.Request) (rights.AccessReport, error) {
	return console.Cached(r, "access report", every, func(ctx context.Context) (rights.AccessReport, error) {
		m, err := r.Admin.BrokerMetadata(ctx) // for the cluster's id; its brokers may be those of minutes ago
		if err == nil {
			m.Brokers, err = r.Brokers()
		}
		if err != nil {
			return rights.AccessReport{}, err
		}
		doors, err := r.Doors()
		if err != nil {
			return rights.AccessReport{}, err
		}
		return rights.Report(ctx, m, doors)
	})
}

// mode is the data of the notice above users and rules. A list of rules says little unless one knows that they count.
type mode struct {
	rights.AccessReport
	// Unknown is why no broker has told it.
	Unknown string
}

func modeOf(r *console.Request) mode {
	told, err := report(r)
	if err != nil {
		return mode{Unknown: err.Error()}
	}
	return mode{AccessReport: told}
}
