package serve

import (
	"net"

	"holdfast/internal/cli/command"
	"holdfast/internal/config"
	"holdfast/internal/console"
	"holdfast/internal/console/pages"
	"holdfast/internal/platform/env"
	"holdfast/internal/serving/admin"
)

func newConsole(o command.BrokerOptions) func(admin.Host) admin.Console {
	return func(host admin.Host) admin.Console {
		return console.New(console.Options{Host: host, Config: o.Config, Env: env.NewReal(), Version: o.Version, Log: o.Log,
			Families: pages.All()})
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
	return adminScheme(b) + at.String() + b.AdminConsolePath + "/"
}
