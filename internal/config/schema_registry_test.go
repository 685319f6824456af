package config_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/config"
)

func TestSchemaRegistry_GivesTheProperties(t *testing.T) {
	const login = "schema.registry.basic.auth.user.info"
	const urls = "schema.registry.url=registry:8081, https://b.example/apis/ccompat/v7"
	b, warnings := load(t, config.Sources{File: set(urls, login+"=ann:pw")})
	got := b.SchemaRegistry()
	if len(got) != 2 || got[0].Value != "http://registry:8081,https://b.example/apis/ccompat/v7" || got[1].Key != login ||
		got[1].Value != "ann:pw" || len(warnings) > 0 {
		t.Errorf("got %v, %v", got, warnings)
	}
	if b, _ := load(t, config.Sources{File: set(login + "=ann:pw")}); b.SchemaRegistry() != nil {
		t.Errorf("without an address: %v", b.SchemaRegistry())
	}
}

func TestSchemaRegistry_IgnoresAWrongAddressWithoutRepeatingIt(t *testing.T) {
	for text, want := range map[string]string{
		"https://ann:hunter2@a.example":   "put the login into",
		"ann:hunter2@a.example":           "put the login into",
		"file:///hunter2":                 "expected a URL",
		"http://a.example/?token=hunter2": "expected a URL",
		"http://ann:hunter2":              "expected a URL",
	} {
		s := config.Sources{File: set("schema.registry.url=" + text)}
		b, warnings, err := config.Load(s)
		if err != nil || b.SchemaRegistry() != nil {
			t.Fatalf("%s: the broker does not start without a registry: %v", text, err)
		}
		if said := fmt.Sprint(warnings, err, config.CheckSources(s)); !strings.Contains(said, want) || strings.Contains(said, planted) {
			t.Errorf("%s: %s", text, said)
		}
	}
}
