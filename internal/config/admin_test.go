package config_test

import (
	"strings"
	"testing"

	"holdfast/internal/config"
)

// An https admin listener uses the shared key store, unless one is configured for the admin listener itself.
func TestAdmin_EncryptsWhenAsked(t *testing.T) {
	for _, c := range []struct {
		file []string
		at   string
		key  string // the expected key store location; empty for no TLS
	}{
		{nil, "127.0.0.1:9644", ""},
		{[]string{"admin.listen="}, "", ""},
		{[]string{"admin.listen=http://[::1]:1"}, "[::1]:1", ""},
		{[]string{"admin.listen=https://:9644", pair}, ":9644", "/broker.pem"},
		{[]string{"admin.listen=https://:9644", pair, "listener.name.admin.ssl.keystore.location=/admin.p12"}, ":9644", "/admin.p12"},
	} {
		b, warnings := load(t, config.Sources{File: set(c.file...)})
		key := ""
		if b.AdminTLS != nil {
			key = b.AdminTLS.Keystore.Location
		}
		if b.AdminListen != c.at || key != c.key || len(warnings) > 0 {
			t.Errorf("%v: at %q with %q, %v", c.file, b.AdminListen, key, warnings)
		}
	}
	for text, want := range map[string]string{"https://:9644": "needs a private key", "https://host": "no port", "ftp://:1": "not a host"} {
		if _, _, err := config.Load(config.Sources{File: set("admin.listen=" + text)}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestAdmin_ConsolePath(t *testing.T) {
	for text, want := range map[string]string{"": "", "/": "", "/holdfast/": "/holdfast", "/tools/kafka-1.eu": "/tools/kafka-1.eu"} {
		if b, _ := load(t, config.Sources{File: set("admin.console.path=" + text)}); b.AdminConsolePath != want {
			t.Errorf("%q gives %q, want %q", text, b.AdminConsolePath, want)
		}
	}
	for _, text := range []string{"holdfast", "https://a.example/b", "//a.example", "/a//b", "/a/..", `/a"b`, "/a%2Fb", "/a?b", "/a;b",
		"/metrics", "/topics/console"} {
		if _, _, err := config.Load(config.Sources{File: set("admin.console.path=" + text)}); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
