package config

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// AdminListener is the listener name under which the admin HTTP listener appears in per-listener settings, such as
// listener.name.admin.ssl.keystore.location.
const AdminListener = "ADMIN"

// adminSections lists the first path segments that the admin listener and the console serve. admin.console.path
// must not begin with such a segment, because the broker could then not tell whether a proxy has stripped the
// prefix.
var adminSections = []string{"metrics", "livez", "readyz", "healthz", "v1", "debug", "assets", "backups", "brokers", "change", "deleted",
	"enter", "group", "groups", "ledger", "login", "logout", "mirrors", "moves", "quotas", "rules", "topics", "transaction",
	"transactions", "users"}

// plainPath matches a path that needs no escaping in a URL, an HTML page or a cookie, and that has no "." or ".."
// segment for a browser to resolve.
var plainPath = regexp.MustCompile(`^(/[\w~-][\w.~-]*)*/?$`)

var consolePathRule = Rule{Text: "a path of letters, digits and . _ ~ -", Check: func(v Value) error {
	if !plainPath.MatchString(v.Text) {
		return errors.New("expected a path such as /holdfast, of letters, digits and . _ ~ -, without a scheme or a host")
	}
	if first, _, _ := strings.Cut(strings.TrimPrefix(v.Text, "/"), "/"); slices.Contains(adminSections, first) {
		return fmt.Errorf("the admin listener has a /%s of its own: choose another path, such as /holdfast", first)
	}
	return nil
}}

// fillAdmin parses the settings of the two HTTP listeners (admin and schema registry) and of the console into b.
func (b *Broker) fillAdmin(v map[string]Value) []*ValueError {
	var refusal *ValueError
	if b.registryURLs, refusal = parseRegistryURLs(v[registryURLKey].Text); refusal != nil {
		return []*ValueError{refusal}
	}
	if b.Schemas, refusal = b.layers.httpListener(SchemasListener, SchemasListenKey, v[SchemasListenKey].Text); refusal != nil {
		return []*ValueError{refusal}
	}
	endpoint, refusal := b.layers.httpListener(AdminListener, "admin.listen", v["admin.listen"].Text)
	if refusal != nil {
		return []*ValueError{refusal}
	}
	if endpoint.Listen == "" {
		return nil
	}
	b.AdminListen, b.AdminTLS, b.AdminPlain = endpoint.Listen, endpoint.TLS, endpoint.AllowsCleartext
	b.AdminConsole = v["admin.console"].Text
	b.AdminConsoleName = v["admin.console.cluster.name"].Text
	b.AdminConsoleHosts = v["admin.console.hosts"].List
	b.AdminConsolePath = strings.TrimSuffix(v["admin.console.path"].Text, "/")
	return nil
}
