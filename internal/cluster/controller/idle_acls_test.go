package controller_test

import (
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

func readsFrom(host string) access.Rule {
	r := reads("t", "User:a")
	r.Host = host
	return r
}

// A new ACL that can never match is rejected. If an older version already stored such an ACL, it still loads and
// may be applied again.
func TestAlterACLs_NoNewRuleMatchesNothing(t *testing.T) {
	w := newWorld(t, 1)
	add := func(r access.Rule) kafka.ErrorCode {
		return w.mustDo(controller.AlterACLs{Add: []access.Rule{r}}).ACLs[0].Code
	}
	star := reads("*", "User:a")
	star.Pattern = access.Prefixed
	for _, r := range []access.Rule{readsFrom("localhost"), readsFrom("10.0.0.*"), readsFrom("0.0.0.0"), readsFrom("10.0.0.0/33"),
		readsFrom("10.0.0.1,10.0.0.2"), readsFrom("2001:DB8::1"), readsFrom("::ffff:10.0.0.1"), readsFrom("::ffff:10.0.0.0/104"),
		reads("t", "Role:a"), reads("t", "Group:"), reads("t", "Group:*"), reads("t", "Group:a\nb"),
		reads("t", "user:a"), reads("t", "User:"), reads("orders-*", "User:a"), reads("a,b", "User:a"), star} {
		if code := add(r); code != kafka.ErrInvalidRequest {
			t.Errorf("new: %v: %v", r, code)
		}
		w.apply([]meta.Record{&meta.ACL{Rule: r}})
		if code := add(r); code != kafka.ErrNone {
			t.Errorf("stored: %v: %v", r, code)
		}
	}
	for _, host := range []string{"*", "10.0.0.1", "::1", "0:0:0:0:0:0:0:1", "fe80::1%eth0", "10.0.0.0/8", "2001:db8::/32"} {
		if code := add(readsFrom(host)); code != kafka.ErrNone {
			t.Errorf("%s: %v", host, code)
		}
	}
}

func TestAlterACLs_ForAGroupOfUsers(t *testing.T) {
	if got := newWorld(t, 1).mustDo(controller.AlterACLs{Add: []access.Rule{reads("t", "Group:a")}}).ACLs[0].Code; got != kafka.ErrNone {
		t.Error(got)
	}
}
