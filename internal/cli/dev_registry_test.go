//go:build unix

package cli_test

import (
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
)

func wantRegistryAt(t *testing.T, url string) {
	t.Helper()
	got, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get(url + "/subjects")
	if err != nil {
		t.Fatal(err)
	}
	if err := got.Body.Close(); err != nil || got.StatusCode != http.StatusOK {
		t.Errorf("%s: %s, %v", url, got.Status, err)
	}
}

// This test is not parallel, because every `holdfast dev` tries to bind the registry's port 8081.
func TestDev_TheRegistryOutlastsABroker_AndASecondDevDoesWithout(t *testing.T) {
	dev := startDev(t, t.TempDir())
	ready := dev.next("ready")
	defer dev.stop()
	if strings.HasSuffix(ready.NoRegistry, "is in use") {
		t.Skip("another program on this machine has the port: " + ready.NoRegistry)
	}
	if ready.Registry != "http://127.0.0.1:8081" {
		t.Fatalf("%+v", ready)
	}
	if err := syscall.Kill(ready.Brokers[0].PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	dev.next("died")
	wantRegistryAt(t, ready.Registry)
	second := startDev(t, t.TempDir(), "--brokers", "1")
	if got := second.next("ready"); got.Registry != "" || got.NoRegistry != "127.0.0.1:8081 is in use" {
		t.Errorf("%+v", got)
	}
	second.stop()
}

func TestDev_EachBrokerGetsAPortOfTheUsersRegistry(t *testing.T) {
	t.Parallel()
	dev := startDev(t, t.TempDir(), "--brokers", "2", "--admin-listen", "none", "--set", "schema.registry.listen="+freeAddress())
	first, second, _ := strings.Cut(dev.next("ready").Registry, ",")
	defer dev.stop()
	wantRegistryAt(t, first)
	wantRegistryAt(t, second)
}

func TestServe_SaysWhereTheUsersSettingsPutTheRegistry(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ line, env, says string }{
		{"dev --brokers 1 --set schema.registry.listen=", "X=", "registry no port\n"},
		{"dev --brokers 1 --set schema.registry.url=http://registry.invalid", "X=", "names another one"},
		{"dev --brokers 1", "KAFKA_SCHEMA_REGISTRY_LISTEN=127.0.0.1:7", "registry http://127.0.0.1:7\n"},
		{"server", "KAFKA_SCHEMA_REGISTRY_LISTEN=0.0.0.0:7", "schema_registry=http://0.0.0.0:7"},
	} {
		var p pretend
		call := newCall("")
		call.env, call.start = []string{c.env}, p.start
		call.interrupts <- os.Interrupt
		code := call.run(t, append(strings.Fields(c.line), "--data-dir", t.TempDir())...)
		result{code, call.out.String(), call.err.String()}.want(t, 0, c.says)
	}
}
