package config_test

import (
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"holdfast/internal/config"
)

func TestKerberosSettings(t *testing.T) {
	const (
		module = `com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="/k" principal="kafka/a@R";`
		key    = "listener.name.sasl_plaintext.gssapi.sasl.jaas.config="
		option = "KAFKA_OPTS=-Djava.security.auth.login.config="
	)
	readFile := func(path string) ([]byte, error) {
		if path != "/jaas" {
			return nil, fs.ErrNotExist
		}
		return []byte("KafkaServer { " + module + " };"), nil
	}
	for _, c := range []struct {
		want     string
		set, env []string
	}{
		{"/k kafka R 524288", []string{key + module}, nil},
		{"/k kafka R", nil, []string{option + "/jaas"}},
		{"/k log R", []string{key + module, "sasl.kerberos.service.name=log"}, nil},
		{"the JAAS file cannot be read", nil, []string{option + "/missing"}},
		{"GSSAPI needs the broker's keytab", []string{"sasl.jaas.config=" + module}, nil},
		{"cannot be loaded", []string{key + "my." + module}, nil},
		{"expected DEFAULT or RULE", []string{key + module, config.KerberosRulesKey + "=x"}, nil},
		{"would have no effect", []string{key + module, "listener.name.SASL_PLAINTEXT." + config.KerberosRulesKey + "=RULE:[1:x]"}, nil},
		{"no Kerberos", []string{"sasl.enabled.mechanisms=SCRAM-SHA-256", config.KerberosRulesKey + "=x"}, nil},
	} {
		s := config.Sources{Hostname: "a", Env: c.env, ReadFile: readFile}
		for _, line := range append([]string{"listeners=SASL_PLAINTEXT://a:9092", "sasl.enabled.mechanisms=GSSAPI"}, c.set...) {
			name, value, _ := strings.Cut(line, "=")
			s.File = append(s.File, config.Setting{Key: name, Value: value})
		}
		got := "no Kerberos"
		if b, _, err := config.Load(s); err != nil {
			got = err.Error()
		} else if l := b.Login("SASL_PLAINTEXT"); l.Kerberos != nil {
			got = fmt.Sprintln(l.Kerberos.Keytab, l.Kerberos.Service, l.Kerberos.Realm, l.MessageMax)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%v %v: got %q, want %q", c.set, c.env, got, c.want)
		}
	}
}
