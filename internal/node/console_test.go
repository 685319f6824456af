package node

import (
	"testing"

	"holdfast/internal/config"
)

func TestPasswordListener_APasswordDoesNotReplaceACertificate(t *testing.T) {
	const ofClients, ofAdmin = "listener.name.sasl_ssl.ssl.client.auth=required", "listener.name.admin.ssl.client.auth=required"
	for _, c := range []struct {
		more string
		want string
	}{
		{"", "SASL_SSL"},
		{ofClients, ""},
		{ofClients + "\n" + ofAdmin, "SASL_SSL"},
		{ofClients + "\n" + ofAdmin + "\nlistener.name.admin.ssl.truststore.location=/others.pem", ""},
	} {
		file, err := config.ParseProperties([]byte(`listeners=SASL_SSL://127.0.0.1:9093
admin.listen=https://127.0.0.1:9644
sasl.enabled.mechanisms=SCRAM-SHA-256
ssl.keystore.type=PEM
ssl.keystore.location=/key.pem
ssl.truststore.type=PEM
ssl.truststore.location=/clients.pem
` + c.more))
		if err != nil {
			t.Fatal(err)
		}
		settings, _, err := config.Load(config.Sources{File: file, Hostname: "localhost"})
		if err != nil {
			t.Fatal(err)
		}
		if got := passwordListener(settings); got != c.want {
			t.Errorf("%q: passwords of %q, want %q", c.more, got, c.want)
		}
	}
}
