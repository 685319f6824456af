package cli_test

import (
	"strings"
	"testing"

	"holdfast/internal/cli/command"
)

func TestConfigCheck_SeesTheEnvironmentWhenAsked(t *testing.T) {
	const variable = "KAFKA_LISTENER_NAME_SASL_PLAINTEXT_SASL_ENABLED_MECHANISMS"
	check := func(mechanisms string, args ...string) result {
		c := newCall("listeners=SASL_PLAINTEXT://127.0.0.1:9092\nlog.retention.ms=5\n")
		c.env = append(c.env, "KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-256,SCRAM-SHA-512", variable+"="+mechanisms,
			"KAFKA_LOG_RETENTION_HOURS=1", "KAFKA_SSL_KEY_PASSWORD=hunter2")
		code := c.run(t, append([]string{"config", "check"}, args...)...)
		if strings.Contains(c.out.String()+c.err.String(), "hunter2") {
			t.Errorf("%v shows a password", args)
		}
		return result{code, c.out.String(), c.err.String()}
	}
	check("SCRAM-SHA-512", "-").want(t, 0, "accepted 2, ignored 0", "--env")
	check("SCRAM-SHA-512", "-", "--env").want(t, 10, "("+variable+")", "write KAFKA_LISTENER_NAME_SASL__PLAINTEXT_SASL_", "refused 1",
		"log.retention.hours means the same")
	check("SCRAM-SHA-512,SCRAM-SHA-256", "-", "--env").want(t, 0, "refused 0")
	check("SCRAM-SHA-512", "--env").want(t, 0, "(KAFKA_LOG_RETENTION_HOURS)")
	check("SCRAM-SHA-512").want(t, command.ExitUsage, "missing argument")
}

func TestConfigCheck_MentionsThatTopicsAreNotCreatedOnDemand(t *testing.T) {
	const note = "auto.create.topics.enable is not set"
	hf(t, "node.id=1\n", "config", "check", "-").want(t, 0, note, "Kafka's default is true")
	if r := hf(t, "auto.create.topics.enable=false\n", "config", "check", "-").want(t, 0); strings.Contains(r.err, note) {
		t.Errorf("although the file sets it: %s", r.err)
	}
}
