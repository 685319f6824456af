package access

import (
	"fmt"
	"testing"
)

func writing(host string, p Permission) Rule {
	return Rule{Resource: Topic, Pattern: Literal, Name: "t", Principal: "User:a", Host: host, Operation: Write, Permission: p}
}

// CIDR hosts must match by prefix bits, both among few ACLs and among many, which use a different lookup.
func TestNetworks_MatchByTheirBits(t *testing.T) {
	for _, c := range []struct {
		network, from string
		in            bool
	}{
		{"10.0.0.0/8", "10.255.0.1", true}, {"10.0.0.0/8", "11.0.0.0", false}, {"10.0.0.128/25", "10.0.0.127", false},
		{"10.0.0.7/24", "10.0.0.200", true}, {"10.0.0.0/8", "::ffff:10.0.0.1", true}, {"0.0.0.0/0", "::1", false},
		{"::/0", "10.0.0.1", false}, {"2001:DB8:0:0:0:0:0:0/32", "2001:db8::7", true}, {"fe80::/10", "fe80::1%eth0", true},
		{"10.0.0.0/33", "10.0.0.0", false}, {"0.0.0.0/0", "nowhere", false},
	} {
		for _, others := range []int{0, 3 * linearScanMax} {
			rules := None()
			for i := range others {
				rules = rules.With(writing(fmt.Sprintf("1.1.1.%d", i), Allow))
			}
			denying := writing(c.network, Deny)
			denying.Principal = Everybody
			allowed, denied := rules.With(writing(c.network, Allow)), rules.With(writing(Wildcard, Allow)).With(denying)
			q := Request{Principal: "User:a", Host: c.from, Operation: Write, Resource: Topic, Name: "t"}
			got := [4]bool{allowed.Decide(q) == Allowed, allowed.DecideAnywhere(q) == Allowed,
				denied.Decide(q) != Allowed, denied.DecideAnywhere(q) != Allowed}
			if got != [4]bool{c.in, c.in, c.in, c.in} {
				t.Errorf("%+v, %d others: %v", c, others, got)
			}
		}
	}
}

func TestRules_CountThoseThatMatchNothing(t *testing.T) {
	idle, network := writing("localhost", Deny), writing("10.0.0.0/8", Deny)
	rules := None().With(idle).With(network).With(writing("10.0.0.0/8", Allow)).With(writing("::1", Deny))
	if rules.Unmatchable() != 1 || rules.Len() != 4 {
		t.Errorf("%d idle, of %d", rules.Unmatchable(), rules.Len())
	}
	if rules = rules.Without(idle).Without(network); rules.Unmatchable() != 0 || rules.Len() != 2 {
		t.Errorf("%d idle, of %d", rules.Unmatchable(), rules.Len())
	}
}
