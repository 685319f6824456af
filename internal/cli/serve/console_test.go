package serve

import (
	"encoding/base64"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/ops/decode/decodetest"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/platform/vfs"
)

func registryOf(t *testing.T, lines ...string) (*schemalookup.Client, error) {
	t.Helper()
	var flags []config.Setting
	for _, line := range lines {
		key, value, _ := strings.Cut(line, "=")
		flags = append(flags, config.Setting{Key: schemalookup.Prefix + key, Value: value})
	}
	b, _, err := config.Load(config.Sources{Flags: flags, Hostname: "broker"})
	if err != nil {
		t.Fatal(err)
	}
	return schemaRegistryOf(b, vfs.OS{})
}

func TestSchemaRegistry_WithALoginAndTLS(t *testing.T) {
	fake := decodetest.NewRegistry(t)
	fake.Require("Basic " + base64.StdEncoding.EncodeToString([]byte("ann:hunter2")))
	server := httptest.NewTLSServer(fake)
	defer server.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	client, err := registryOf(t, "url="+server.URL, "basic.auth.user.info=ann:hunter2", "ssl.truststore.location="+ca)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := client.Fetch(t.Context(), schemalookup.ID{Number: decodetest.Samples()[0].ID}); err != nil {
		t.Error(err)
	}
	if client, err := registryOf(t); client != nil || err != nil {
		t.Errorf("without settings: %v, %v", client, err)
	}
	for line, want := range map[string]string{"basic.auth.user.info=hunter2": "USER:PASSWORD",
		"ssl.truststore.location=" + ca + "x": "ca.pemx"} {
		if _, err := registryOf(t, "url="+server.URL, line); err == nil || !strings.Contains(err.Error(), want) ||
			strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestSchemaRegistry_EverySettingIsAPropertyOfTheClient(t *testing.T) {
	for _, k := range config.BrokerKeys() {
		if k.Name == config.SchemasListenKey { // configures the built-in registry, not the client
			continue
		}
		if p, known := schemalookup.Find(k.Name); strings.HasPrefix(k.Name, schemalookup.Prefix) && (!known || p.Secret != k.Sensitive) {
			t.Errorf("%s: known %t, secret %t and %t", k.Name, known, p.Secret, k.Sensitive)
		}
	}
}
