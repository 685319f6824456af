package serve

import (
	"net"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/console"
	"holdfast/internal/cli/console/grouppages"
	"holdfast/internal/cli/console/movepages"
	"holdfast/internal/cli/console/overview"
	"holdfast/internal/cli/console/planpages"
	"holdfast/internal/cli/console/recordpages"
	"holdfast/internal/cli/console/topicpages"
	"holdfast/internal/cli/console/txnpages"
	"holdfast/internal/cli/console/userpages"
	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/serving/admin"
)

// ConsolePages are all pages of the console.
func ConsolePages() []console.Family {
	return []console.Family{
		topicpages.Pages(),
		grouppages.Pages(),
		planpages.Pages(),
		recordpages.Pages(),
		txnpages.Pages(),
		userpages.Pages(),
		movepages.Pages(),
		overview.Pages(),
	}
}

func newConsole(o command.BrokerOptions) func(admin.Host) admin.Console {
	return func(host admin.Host) admin.Console {
		return console.New(console.Options{Host: host, Config: o.Config, Env: env.NewReal(), Version: o.Version, Log: o.Log,
			Families: ConsolePages()})
	}
}

// consoleText is where a browser on this machine finds the console of a broker whose admin listener is at that address.
func consoleText(b *config.Broker, address string) string {
	at, err := config.ParseEndpoint(address)
	if err != nil || b.AdminConsole == "off" {
		return "off"
	}
	if at.Host == "" || net.ParseIP(at.Host).IsUnspecified() {
		at.Host = "127.0.0.1"
	}
	return adminScheme(b) + at.String() + "/"
}
