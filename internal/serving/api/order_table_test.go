package api

import (
	"slices"
	"testing"

	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
)

// TestOrder_EveryAPIStatesIt: and what needs a right to change something runs alone.
func TestOrder_EveryAPIStatesIt(t *testing.T) {
	changing := []access.Operation{access.Create, access.Delete, access.Alter, access.AlterConfigs}
	for _, h := range served() {
		if h.order == unstated {
			t.Errorf("%s has no order in the table of APIs: see order.go", wire.Name(h.key))
		}
		for _, x := range permissionsByAPI[h.key] {
			// A topic that is created in passing takes nothing away, and producers ask on the connection that they write on.
			// Only our own commands call about links. They wait for each answer before a change, and compare side by side.
			if slices.Contains(changing, x.op) && x.field != "AllowAutoTopicCreation" && h.key != wire.KeyDescribeCluster &&
				h.order != Alone {
				t.Errorf("%s needs the right %s, and its order is not Alone", wire.Name(h.key), x.op)
			}
		}
	}
}
