package cli_test

import (
	"testing"

	"holdfast/internal/config"
)

func TestUser_ANewOneGetsOneMechanismThatTheListenersOffer(t *testing.T) {
	t.Parallel()
	const all, ofClients = "sasl.enabled.mechanisms", "listener.name.sasl_plaintext.sasl.enabled.mechanisms"
	for _, c := range []struct{ key, offered, want string }{
		{all, "SCRAM-SHA-256,SCRAM-SHA-512", "SCRAM-SHA-512"},
		{all, "scram-sha-256", "SCRAM-SHA-256"},
		{ofClients, "SCRAM-SHA-256", "SCRAM-SHA-256"},
	} {
		addr, secret := realBroker(t, config.Setting{Key: "listeners", Value: "SASL_PLAINTEXT://127.0.0.1:0"},
			config.Setting{Key: c.key, Value: c.offered})
		x := applyRig{t, addr, secret}
		x.run("hunter", "user", "create", "ann", "--password-stdin").want(t, 0, "created ("+c.want+")")
		x.apply("{name: bob, password: hunter}").want(t, 0, "created | password for "+c.want+"\n")
		for _, user := range []string{"ann", "bob"} {
			hf(t, "", "topic", "list", "-b", addr, "-F", properties(t, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism="+c.want,
				"sasl.username="+user, "sasl.password=hunter")).want(t, 0)
		}
	}
}

func TestUser_ANewPasswordKeepsTheMechanisms(t *testing.T) {
	t.Parallel()
	x := newApplyRig(t)
	x.run("", "user", "create", "ann", "--mechanism", "SCRAM-SHA-256,SCRAM-SHA-512").want(t, 0, "created (SCRAM-SHA-256, SCRAM-SHA-512)")
	x.run("", "user", "alter", "ann", "--new-password").want(t, 0, "altered (SCRAM-SHA-256, SCRAM-SHA-512)")
	x.apply("{name: ann, password: hunter}", "--set-passwords", "--prune").
		want(t, 0, "altered | password for SCRAM-SHA-256 and SCRAM-SHA-512\n")
}
