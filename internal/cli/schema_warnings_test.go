//go:build unix

package cli_test

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestSchema_RegisterWarnsOfWhatReadersFailOn(t *testing.T) {
	t.Parallel()
	schema := schemaAt(t, broker(t))
	const register = "register s - --type avro"
	if out := schema(orderSchema(""), register).want(t, 0).out; strings.Contains(out, "warning") {
		t.Error(out)
	}
	risky := strings.Replace(orderSchema(`,{"name":"note","type":["string","null"],"default":null}`), "Order", "shop.Order", 1)
	var dry struct{ Warnings []string }
	err := json.Unmarshal([]byte(schema(risky, register+" --dry-run -O json").want(t, 0).out), &dry)
	if err != nil || len(dry.Warnings) != 2 {
		t.Errorf("%q: %v", dry.Warnings, err)
	}
	schema(risky, register).want(t, 0, "registered (version 2", `warning: the default of "shop.Order.note"`, `the alias ".Order"`)
}
