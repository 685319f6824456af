package controller_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/quota"
)

func TestAlterQuotas_EachEntityByItself(t *testing.T) {
	type value = controller.QuotaValue
	ann, app := quota.Entity{User: quota.Only("ann")}, quota.Entity{ClientID: quota.Only("app")}
	address := quota.Entity{IP: quota.Only("10.0.0.1")}
	of := func(e quota.Entity, values ...value) controller.QuotaChange {
		return controller.QuotaChange{Of: e, Values: values}
	}
	set := func(key string, v float64) value { return value{Key: key, Value: v} }
	const bytes, percent, connections = "producer_byte_rate", "request_percentage", "connection_creation_rate"
	const before = "producer_byte_rate of user \"ann\": 5\n"
	change := func(list ...controller.QuotaChange) []controller.QuotaChange { return list }
	for name, c := range map[string]struct {
		changes []controller.QuotaChange
		refused string // a substring of the first entity's error message
		want    string
	}{
		"another value":      {change(of(ann, set(bytes, 6))), "", "producer_byte_rate of user \"ann\": 6\n"},
		"the same value":     {change(of(ann, set(bytes, 5))), "", before},
		"remove":             {change(of(ann, value{Key: bytes, Remove: true})), "", ""},
		"remove what is not": {change(of(app, value{Key: bytes, Remove: true}, value{Key: "x", Remove: true})), "", before},
		"of an address": {change(of(address, set(connections, 2))), "",
			before + "connection_creation_rate of ip \"10.0.0.1\": 2\n"},
		"bytes of an address": {change(of(address, set(bytes, 2))), "addresses have connection_creation_rate", before},
		"unknown":             {change(of(ann, set("x", 2))), `there is no quota "x"`, before},
		"one is bad":          {change(of(ann, set(percent, 2), set(bytes, 0.5))), "a whole number", before},
		"not a number":        {change(of(ann, set(percent, math.NaN()))), "above 0", before},
		"twice":               {change(of(ann, set(bytes, 1), set(bytes, 2))), "more than once", before},
		"one entity twice":    {change(of(ann, set(bytes, 1)), of(ann, set(percent, 2))), "more than once", before},
		"another one is taken": {change(of(ann, set(bytes, -1)), of(app, set(bytes, 7))), "above 0",
			"producer_byte_rate of client-id \"app\": 7\n" + before},
		"nobody":      {change(of(quota.Entity{}, set(bytes, 1))), "a quota is for", before},
		"no address":  {change(of(quota.Entity{IP: quota.Only("host")}, set(connections, 1))), "a quota is for", before},
		"a long name": {change(of(quota.Entity{User: quota.Only(strings.Repeat("n", 1001))}, set(bytes, 1))), "too long", before},
	} {
		w := newWorld(t, 1)
		w.mustDo(controller.AlterQuotas{Entities: []controller.QuotaChange{of(ann, set(bytes, 5))}})
		snapshot := func() string {
			_, text, _ := strings.Cut(w.image.String(), "start 1 PLAINTEXT")
			_, text, _ = strings.Cut(text, "\n")
			return text
		}
		reply := w.mustDo(controller.AlterQuotas{Entities: c.changes, ValidateOnly: true})
		if snapshot() != before || reply.Quotas[0].Message != "" != (c.refused != "") {
			t.Errorf("%s, only validated: %+v\n%s", name, reply.Quotas, snapshot())
		}
		reply = w.mustDo(controller.AlterQuotas{Entities: c.changes})
		got := reply.Quotas[0]
		if (got.Code == kafka.ErrNone) != (c.refused == "") || !strings.Contains(got.Message, c.refused) {
			t.Errorf("%s: %s %q, want %q", name, got.Code, got.Message, c.refused)
		}
		if snapshot() != c.want {
			t.Errorf("%s: %s\nwant %s", name, snapshot(), c.want)
		}
	}
}

func TestAlterQuotas_Bounds(t *testing.T) {
	var many controller.AlterQuotas
	for n := range controller.QuotaStep + 1 {
		many.Entities = append(many.Entities, controller.QuotaChange{Of: quota.Entity{User: quota.Only(fmt.Sprint(n))}})
	}
	if _, err := newWorld(t, 1).do(many); err == nil || !strings.Contains(err.Error(), "at most") {
		t.Errorf("%d at once: %v", len(many.Entities), err)
	}
}
