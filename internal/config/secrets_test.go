package config_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/config"
)

// planted is a password that must not appear in any output.
const planted = "hunter2"

// Every setting whose name suggests a password or key is marked as sensitive, and no sensitive setting has a
// default.
func TestSecrets_HaveTheirMark(t *testing.T) {
	secret := regexp.MustCompile(`password|passphrase|secret|jaas|\.key$|private`)
	names := regexp.MustCompile(`\.(file|location|class)$|\.(ms|seconds|iterations|algorithm|length)$`)
	for _, k := range config.BrokerKeys() {
		if secret.MatchString(k.Name) && !names.MatchString(k.Name) && !k.Sensitive {
			t.Errorf("%s is shown to everybody", k.Name)
		}
		if k.Sensitive && k.Default != "" {
			t.Errorf("%s has a default that everybody knows", k.Name)
		}
	}
}

// However a password is configured, it appears in no error, warning, `config check` output or DescribeConfigs
// response.
func TestSecrets_StayInside(t *testing.T) {
	const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="hunter2" user_ann="hunter2";`
	names := []string{
		"listener.name.sasl_ssl.plain.sasl.jaas.config", "listener.name.x.ssl.keystore.password", "listener.name.nobody.ssl.key.password",
		"sasl.jaas.confg", "ssl.keystore.pasword", "keystore.password", "my.token",
		"zookeeper.ssl.keystore.password", "zookeeper.ssl.truststore.passwd",
		"remote.log.storage.manager.secret", "log4j.appender.kafka.password", "confluent.license", "rsm.config.s3.secret",
		// Keys that result when a multi-line JAAS value lacks its backslashes.
		"username", "password", "user_ann", "org.apache.kafka.common.security.plain.PlainLoginModule",
	}
	for _, k := range config.BrokerKeys() {
		if k.Sensitive {
			names = append(names, k.Name)
		}
	}
	for _, name := range names {
		for _, value := range []string{planted, `"` + planted + `" # comment`, jaas, `username="admin" password="` + planted + `";`} {
			for _, s := range []config.Sources{
				{File: set(name + "=" + value)},
				{Flags: set(name+"="+value, "listeners=SASL_SSL://:9093,PLAINTEXT://:9092")},
				{Env: []string{"KAFKA_" + strings.ToUpper(strings.ReplaceAll(name, ".", "_")) + "=" + value}},
			} {
				b, warnings, err := config.Load(s)
				said := fmt.Sprint(warnings, err, config.Check(append(s.File, s.Flags...)))
				if b != nil {
					said += fmt.Sprintf("%v %+v %#v", b, b, b)
					for _, d := range b.DescribeBroker(1) {
						if d.Value != nil {
							said += d.Key.Name + "=" + *d.Value
						}
						for _, c := range d.Synonyms {
							if c.Value != nil {
								said += *c.Value
							}
						}
					}
				}
				if at := strings.Index(said, planted); at >= 0 {
					t.Errorf("%s comes out: ...%s", name, said[max(0, at-100):at+len(planted)])
					break
				}
			}
		}
	}
}
