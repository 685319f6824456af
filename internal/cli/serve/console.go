package serve

import (
	"fmt"
	"net"

	"holdfast/internal/cli/command"
	"holdfast/internal/config"
	"holdfast/internal/console"
	"holdfast/internal/console/pages"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/serving/admin"
)

func newConsole(o command.BrokerOptions) func(admin.Host) admin.Console {
	ground := env.NewReal()
	schemas, err := schemaRegistryOf(o.Config, ground.FS)
	// Start the broker anyway: no records are at risk, and the console's pages say that the registry is missing.
	if err != nil {
		o.Log.Error("the console cannot use the schema registry, and has only the cluster's own; correct the setting", "error", err)
	}
	return func(host admin.Host) admin.Console {
		return console.New(console.Options{Host: host, Config: o.Config, Env: ground, Version: o.Version, Log: o.Log,
			PageSets: pages.With(schemas)})
	}
}

// schemaRegistryOf returns a client for the external schema registry in the broker's settings, or nil if none is
// set or the console is off. It reads the files that the settings name, but does not connect.
func schemaRegistryOf(b *config.Broker, fs vfs.FS) (_ *schemalookup.Client, err error) {
	var settings schemalookup.Settings
	for _, s := range b.SchemaRegistry() {
		if settings, err = settings.With(s.Key, s.Value); err != nil {
			return nil, fmt.Errorf("%s: %w", s.Key, err)
		}
	}
	if settings.URL == "" || b.AdminListen == "" || b.AdminConsole == "off" {
		return nil, nil
	}
	return schemalookup.New(settings, fs)
}

// consoleText returns the URL at which a local browser reaches the console on the admin listener `address`, or
// "off".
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
