//go:build rig && linux

package operations_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
)

// operations returns what is measured.
func (c *cluster) operations(b *testing.B) []operation {
	command := func(line string, more ...string) func(*testing.B) string {
		return func(b *testing.B) string { return c.command(b, append(strings.Fields(line), more...)...) }
	}
	get := func(url string) func(*testing.B) string {
		return func(b *testing.B) string { return c.request(b, http.MethodGet, url, "") }
	}
	export := func(b *testing.B) string {
		c.command(b, "schema", "export", "--yes", c.dir+"/export.json")
		text, err := os.ReadFile(c.dir + "/export.json")
		check(b, err)
		return string(text)
	}
	console, registry := "http://"+c.brokers[0].Admin, c.brokers[0].URL
	// The changes are for every tenth topic or group. They would delete records that groups have not read.
	someTopics, someGroups := everyTenth(c.topics), everyTenth(c.groups)
	var topicsFile strings.Builder
	for _, topic := range c.topics {
		fmt.Fprintf(&topicsFile, "- name: %s\n", topic)
		if slices.Contains(someTopics, topic) {
			fmt.Fprintf(&topicsFile, "  configs: {retention.ms: %dh}\n", c.few(10))
		}
	}
	searched := slices.DeleteFunc(slices.Clone(c.subjects), func(name string) bool { return !strings.Contains(name, "7-") })
	nextVersion, err := json.Marshal(avro(1, len(c.longIDs), true))
	check(b, err)
	c.request(b, http.MethodPut, registry+"/config/long", `{"compatibility":"FULL_TRANSITIVE"}`)

	return []operation{
		{"topic list", command("topic list -O wide"), c.topics},
		{"topic describe", command("topic describe *"), c.topics},
		{"topic alter", command("topic alter --dry-run --set retention.ms=1h", someTopics...), someTopics},
		{"topic apply", command("topic apply --dry-run -f", c.write(b, "topics.yaml", topicsFile.String())), c.topics},
		{"topic delete", command("topic delete --dry-run", someTopics...), someTopics},
		{"group list", command("group list"), c.groups},
		{"group describe", command("group describe * -O wide"), slices.Concat(c.groups, c.members)},
		{"group delete", command("group delete --dry-run", someGroups...), someGroups},
		{"doctor", command("doctor -O json"), c.topics},
		{"acl list", command("acl list"), c.users},
		{"user apply", command("user apply --dry-run --prune -f", c.dir+"/users.yaml"), c.users},
		{"txn list", command("txn list"), c.transactions},
		{"schema list", command("schema list"), c.subjects},
		{"schema export", export, c.subjects},
		{"schema import", command("schema import --dry-run", c.write(b, "import.json", export(b))), []string{"0", "ids", "subjects"}},
		{"page of a large group", get(console + "/group?name=crowd"), []string{"wide", c.members[0]}},
		{"page of users", get(console + "/users"), c.users[:50]},
		{"page of a schema search", get(console + "/brokers/schemas?q=7-"), searched[:min(len(searched), 50)]},
		{"registry referencedby", get(registry + "/subjects/common/versions/1/referencedby"), c.longIDs},
		{"registry compatibility", func(b *testing.B) string {
			return c.request(b, http.MethodPost, registry+"/compatibility/subjects/long/versions", string(nextVersion))
		}, []string{"is_compatible", "true"}},
	}
}

func everyTenth(names []string) (some []string) {
	for ten := range slices.Chunk(names, 10) {
		some = append(some, ten[0])
	}
	return some
}
