package cli_test

import (
	"strings"
	"testing"

	"holdfast/internal/config"
)

func TestSecurityMode_GetSaysThatAnAuthorizerEnforces(t *testing.T) {
	addr, _ := realBroker(t, config.Setting{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"},
		config.Setting{Key: "super.users", Value: "User:ANONYMOUS"},
		config.Setting{Key: "authorizer.class.name", Value: "org.apache.kafka.metadata.authorizer.StandardAuthorizer"})
	const inForce = "security.mode=enforce (the file, as authorizer.class.name)"
	get := []string{"cluster", "config", "get", "security.mode", "-b", addr}
	r := hf(t, "", get...)
	r.want(t, 0, inForce)
	if strings.Contains(r.out, "off") {
		t.Errorf("want no mode but enforce, got:\n%s", r.out)
	}
	hf(t, "", "cluster", "config", "set", "security.mode=observe", "-b", addr).want(t, 0, "ACLs stay enforced")
	hf(t, "", get...).want(t, 0, "observe", inForce)
	r = hf(t, "", "cluster", "config", "set", "--delete", "security.mode", "-b", addr)
	r.want(t, 0, "ACLs stay enforced").without(t, "not enforced")
}

// Lowering security.mode asks for confirmation on a terminal and prints a warning in a script. Raising it does
// neither.
func TestSecurityMode_LoweringIsSaid(t *testing.T) {
	addr, _ := realBroker(t, config.Setting{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"},
		config.Setting{Key: "super.users", Value: "User:ANONYMOUS"})
	for _, step := range []struct {
		args, typed string // an empty `typed` means no terminal
		code        int
		said        bool
		after       string
	}{
		{"security.mode=observe", "no\n", 0, false, "observe"},
		{"security.mode=enforce", "no\n", 0, false, "enforce"},
		{"security.mode=observe", "no\n", 1, true, "enforce"},
		{"--delete security.mode", "no\n", 1, true, "enforce"},
		{"security.mode=observe", "yes\n", 0, true, "observe"},
		{"security.mode=off", "", 0, true, "off"},
		{"security.mode=off", "", 0, false, "off"},
	} {
		c := newCall(step.typed)
		c.inTTY = step.typed != ""
		code := c.run(t, append([]string{"cluster", "config", "set", "-b", addr}, strings.Fields(step.args)...)...)
		if code != step.code || strings.Contains(c.err.String(), "ACLs are not enforced") != step.said {
			t.Errorf("%+v: status %d: %s", step, code, c.err)
		}
		hf(t, "", "cluster", "config", "get", "security.mode", "-b", addr).want(t, 0, step.after)
	}
}
