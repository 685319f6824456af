// Package accountpages provides the Account tab of a topic in the web console. The tab charts how many of the
// topic's records were dropped, kept, deleted, copied, read or missed, as computed by package account. It changes
// nothing in the cluster. Package pages adds it to the console.
package accountpages

import (
	"embed"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/console"
	"holdfast/internal/ops/account"
	"holdfast/internal/security/access"
)

var (
	//go:embed *.html
	templates embed.FS
	//go:embed account.css
	style string
)

// queryTimeout limits the wait for brokers, so that there is time left to render the page without the missing
// responses.
const queryTimeout = 9 * time.Second

// Pages returns the page set for a topic's Account tab.
func Pages() console.PageSet {
	return console.PageSet{
		Templates: templates,
		Style:     style,
		TopicTabs: []console.Link{{Title: "Account", URL: "/account", If: console.AllowedOnCluster(access.Describe)}},
		Routes:    map[string]func(*console.Request) error{"GET /topics/{topic}/account": showAccount},
	}
}

type accountPage struct {
	Topic    string
	Stages   []stageBar
	Explains bool // Explains adds what each figure counts and omits.
}

// showAccount renders a topic's Account tab. The page does not refresh itself, because each load queries every
// group and the archive's object store.
func showAccount(r *console.Request) error {
	name := r.PathValue("topic")
	here := r.Conn.Client.SeedBrokers()[0] // Use the local broker, because the client might pick one that is hung.
	found, err := account.Source{Conn: r.SlowConn, Broker: here, Timeout: queryTimeout}.Of(r.Context(), name)
	if errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.InvalidTopicException) {
		return console.NotFound("there is no topic %q", name)
	}
	if err != nil {
		return err
	}
	page := accountPage{Topic: name, Stages: chartOf(found), Explains: r.FormValue("explain") != ""}
	return r.Render(console.Page{Topic: name, Template: "account", Data: page})
}
