//go:build rig

package compat_test

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"reflect"
	"strings"
	"testing"
	"time"

	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/copying/schemaweb"
	"holdfast/internal/platform/env"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/schemas"
)

// Records of Confluent's serializers are mirrored, and must decode with the schemas that the link has copied from
// Apicurio.
func TestLinkFollowsApicurio(t *testing.T) {
	began, old, apicurio, topic := time.Now(), start(t), schemas.Apicurio(t), topicName("orders")
	own := fmt.Sprint("127.0.0.1:", rig.FreePort(t))
	b := start(t, "mirror.link.old.bootstrap.servers="+old.addr, "mirror.link.old.schema.registry.url="+apicurio,
		"schema.registry.listen="+own, "super.users=User:ANONYMOUS")
	run := func(at broker, line string) (string, error) {
		ctx, cancel := context.WithTimeout(t.Context(), rig.Limit(3*time.Minute))
		defer cancel()
		cmd := exec.CommandContext(ctx, rig.Binary(t), append(strings.Fields(line), "--yes", "-b", at.addr)...)
		cmd.Env = []string{"HOME=" + t.TempDir()}
		out, err := cmd.CombinedOutput()
		t.Logf("%s:\n%s", line, out)
		return string(out), err
	}
	must := func(_ string, err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	rig.CreateTopics(t, rig.NewClient(t, old.addr), rig.Topic{Name: topic, Partitions: 1})
	askRegistryAt(t, apicurio, http.MethodPost, "/subjects/aged/versions", `"int"`)
	askRegistryAt(t, apicurio, http.MethodPost, "/subjects/aged/versions", `"long"`)
	askRegistryAt(t, apicurio, http.MethodDelete, "/subjects/aged/versions/1", "")
	askRegistryAt(t, apicurio, http.MethodPost, "/subjects/gone/versions", `"float"`)
	askRegistryAt(t, apicurio, http.MethodDelete, "/subjects/gone", "")
	must(run(b, "mirror create old --topics "+topic))
	written := schemas.Write(t, old.addr, apicurio, topic, schemas.InFront)
	must(run(b, "mirror promote old --idle 0s --wait 30s"))

	got, want := consumeDecoded(t, b.addr, "http://"+own, topic), consumeDecoded(t, old.addr, apicurio, topic)
	if len(got) != len(written) || !reflect.DeepEqual(got, want) {
		t.Errorf("the promoted records are\n%+v\nwant\n%+v", got, want)
	}
	for _, route := range []string{"/subjects/aged/versions", "/subjects/aged/versions?deleted=true",
		"/subjects/gone/versions?deleted=true"} {
		got, want := askRegistryAt(t, "http://"+own, http.MethodGet, route, ""), askRegistryAt(t, apicurio, http.MethodGet, route, "")
		if got != want {
			t.Errorf("%s is %s, want %s", route, got, want)
		}
	}
	for id, text := range []string{"int", "long", "float"} {
		if got := askRegistryAt(t, "http://"+own, http.MethodGet, fmt.Sprint("/schemas/ids/", id+1), ""); !strings.Contains(got, text) {
			t.Errorf("id %d is %s, want %s", id+1, got, text)
		}
	}
	must(run(old, "schema import "+apicurio))
	askRegistryAt(t, "http://"+own, http.MethodPost, "/subjects/new/versions", `"bytes"`)
	if out, err := run(b, "schema export "+apicurio); err == nil || !strings.Contains(out, "set its mode to IMPORT") {
		t.Errorf("an export to a registry without the mode IMPORT: %v", err)
	}
	rig.Record(t, rig.Result{Rounds: len(got), Seconds: time.Since(began).Seconds(),
		What: "mirrored records in three formats decode with the schemas that a link took from Apicurio " + schemas.ApicurioVersion})
}

func askRegistryAt(t *testing.T, url, method, route, schema string) string {
	t.Helper()
	c, err := schemaweb.New(schemaweb.Settings{URL: url}, env.Env{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var in, out any
	if schema != "" {
		in = map[string]string{"schema": schema}
	}
	if err := schemacopy.Registry(c.Ask).Do(t.Context(), method, route, in, &out); err != nil {
		t.Fatalf("%s %s%s: %v", method, url, route, err)
	}
	return fmt.Sprint(out)
}
