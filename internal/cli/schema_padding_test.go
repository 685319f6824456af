package cli_test

import "testing"

func TestSchema_ANewSubjectWithSurroundingSpaceIsRefused(t *testing.T) {
	t.Parallel()
	addr := broker(t)
	registeredID(t, addr, "pay-value", orderSchema(""))
	for _, args := range [][]string{
		{"schema", "register", "pay-value ", "-", "--type", "avro"},
		{"schema", "register", "pay-value ", "-", "--type", "avro", "--dry-run"},
		{"schema", "compatibility", "pay-value ", "--set", "FULL"},
	} {
		hf(t, `"int"`, append(args, "-b", addr)...).want(t, 2, `no subject "pay-value "`, `use "pay-value"`)
	}
	hf(t, "", "schema", "delete", "pay-value ", "--yes", "-b", addr).want(t, 1)
	schemaAt(t, addr)("", "get pay-value").want(t, 0, "Order")
}
