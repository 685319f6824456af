package controller_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

func reads(topic string, who kafka.Principal) access.Rule {
	return access.Rule{Resource: access.Topic, Pattern: access.Literal, Name: topic, Principal: who, Host: access.Wildcard,
		Operation:  access.Read,
		Permission: access.Allow}
}

// Each invalid ACL in a request is rejected with its own reason, and the valid ones are added.
func TestAlterACLs_EachRuleByItself(t *testing.T) {
	w := newWorld(t, 1)
	with := func(change func(*access.Rule)) access.Rule {
		r := reads("t", "User:a")
		change(&r)
		return r
	}
	cases := []struct {
		rule access.Rule
		want string
	}{
		{reads("good", "User:a"), ""},
		{reads("good", "User:a"), ""},
		{reads("good", "User:=,\n\""), ""},
		{reads("", "User:a"), "no name"},
		{reads("t", ""), "no principal"},
		{reads("t", "a"), "User:"},
		{with(func(r *access.Rule) { r.Host = "" }), "no host"},
		{reads(strings.Repeat("t", controller.ACLTextMax+1), "User:a"), "at most"},
		{reads("t", kafka.Principal("User:"+strings.Repeat("a", controller.ACLTextMax))), "at most"},
		{reads("t\xff", "User:a"), "UTF-8"},
		{with(func(r *access.Rule) { r.Resource = access.Cluster }), access.ClusterName},
		{with(func(r *access.Rule) { r.Resource = access.AnyResource }), "kind of resource"},
		{with(func(r *access.Rule) { r.Resource = -1 }), "kind of resource"},
		{with(func(r *access.Rule) { r.Pattern = access.Match }), "literal or prefixed"},
		{with(func(r *access.Rule) { r.Operation = access.AnyOperation }), "operation"},
		{with(func(r *access.Rule) { r.Operation = 16 }), "operation"},
		{with(func(r *access.Rule) { r.Permission = 4 }), "deny"},
	}
	var command controller.AlterACLs
	for _, c := range cases {
		command.Add = append(command.Add, c.rule)
	}
	reply := w.mustDo(command)
	for i, c := range cases {
		got := reply.ACLs[i]
		if (got.Code == kafka.ErrNone) != (c.want == "") || !strings.Contains(got.Message, c.want) || strings.Contains(got.Message, "%!") {
			t.Errorf("%v: %v %q, want %q", c.rule, got.Code, got.Message, c.want)
		}
	}
	if got := w.image.Rules().Len(); got != 2 {
		t.Errorf("%d rules", got)
	}
}

// Any number of ACLs that match a filter can be removed over several commands, and each reply lists the ACLs that
// it removed.
func TestAlterACLs_ManyAreRemovedInSteps(t *testing.T) {
	w := newWorld(t, 1)
	const many = 2*controller.ACLStep + 7
	for n := 0; n < many; n += controller.ACLStep {
		var command controller.AlterACLs
		for i := range min(controller.ACLStep, many-n) {
			command.Add = append(command.Add, reads(fmt.Sprint("topic-", n+i), "User:a"))
		}
		w.mustDo(command)
	}
	w.mustDo(controller.AlterACLs{Add: []access.Rule{reads("topic-1", "User:b")}})
	who := kafka.Principal("User:a")
	ofA := access.Everything()
	ofA.Principal = &who
	command := controller.AlterACLs{Remove: []access.Filter{reads("topic-1", "User:a").Filter(), ofA, reads("nothing", "User:a").Filter()}}
	removed, steps := 0, 0
	for more := true; more; steps++ {
		reply := w.mustDo(command)
		removed += len(reply.RemovedACLs)
		more = reply.MoreACLs
	}
	left := slices.Collect(w.image.Rules().All())
	if removed != many || steps != 3 || !slices.Equal(left, []access.Rule{reads("topic-1", "User:b")}) {
		t.Errorf("%d rules removed in %d steps, %v are left", removed, steps, left)
	}
}

// A whole command is rejected if it would keep the controller busy for too long.
func TestAlterACLs_Bounds(t *testing.T) {
	scans := func(n int) controller.AlterACLs {
		return controller.AlterACLs{Remove: slices.Repeat([]access.Filter{access.Everything()}, n)}
	}
	for name, c := range map[string]struct {
		command controller.AlterACLs
		want    string
	}{
		"too many rules":  {controller.AlterACLs{Add: make([]access.Rule, controller.ACLStep+1)}, "at most"},
		"too many scans":  {scans(controller.ACLBroadStep + 1), "at most"},
		"as many as well": {scans(controller.ACLBroadStep), ""},
	} {
		w := newWorld(t, 1)
		_, err := w.do(c.command)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}
