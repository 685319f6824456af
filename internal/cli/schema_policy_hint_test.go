package cli_test

import (
	"strings"
	"testing"

	"holdfast/internal/cli/command"
)

// If only the STRICT policy makes a JSON Schema incompatible, the refusal shows the command that sets LENIENT.
func TestSchema_RegisterShowsHowToSetTheLenientPolicy(t *testing.T) {
	t.Parallel()
	schema := schemaAt(t, broker(t))
	const register, hint = "register s - --type json", "holdfast schema compatibility s --policy LENIENT"
	schema(`{"type":"object","properties":{"id":{"type":"string"}}}`, register).want(t, 0)
	schema(`{"type":"object","properties":{"id":{"type":"string"},"note":{"type":"string"}}}`, register).want(t, command.ExitBad, hint)
	r := schema(`{"type":"object","properties":{"id":{"type":"integer"}}}`, register).want(t, command.ExitBad)
	if strings.Contains(r.out+r.err, hint) {
		t.Errorf("the policy does not help with a changed type, but the command suggests it: %s", r.err)
	}
}
