package cli_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// `acl list` shows the ACLs that `acl grant` created, and `acl revoke` removes them.
func TestACL_FromGrantToRevoke(t *testing.T) {
	_, addr := fake(t)
	acl := func(code int, args string, parts ...string) result {
		t.Helper()
		return hf(t, "", append(append([]string{"acl"}, strings.Fields(args)...), "-b", addr)...).want(t, code, parts...)
	}
	if r := acl(0, "grant consumer ann --topic orders-* --group billing --dry-run", "would-create"); strings.Contains(acl(0, "list").out,
		"ann") {
		t.Errorf("a dry run created rules: %s", r.out)
	}
	acl(0, "grant consumer ann --topic orders-* --group billing --yes", "created", "orders-*", "billing")
	acl(0, "grant consumer ann --topic orders-* --group billing", "exists")
	acl(0, "create * --deny delete,alter --topic audit --host 10.0.0.7", "not delete, alter", "10.0.0.7", "created")
	acl(0, "list --topic orders-*", "ann")
	for args, absent := range map[string]string{"list --topic orders": "orders-*", "list --topic audit": "ann", "list bob": "ann",
		"list ann --group billing": "orders"} {
		if r := acl(0, args); strings.Contains(r.out, absent) {
			t.Errorf("%s shows %s: %s", args, absent, r.out)
		}
	}
	var rules []map[string]string
	if err := json.Unmarshal([]byte(acl(0, "list ann -O json").out), &rules); err != nil || len(rules) != 4 {
		t.Errorf("%v: %v", err, rules)
	}
	acl(2, "revoke consumer ann --topic orders-* --group billing", "--yes")
	acl(0, "revoke consumer ann --topic orders-* --group billing --yes", "deleted")
	acl(0, "delete --topic audit --deny alter --yes", "deleted")
	if r := acl(0, "list"); strings.Contains(r.out, "ann") || !strings.Contains(r.out, "not delete") || strings.Contains(r.out, "alter") {
		t.Errorf("left: %s", r.out)
	}
	acl(0, "delete --all --yes", "deleted")
	acl(0, "delete --all", "no ACL matches")
}

func TestACL_NamesSubjects(t *testing.T) {
	_, addr := fake(t)
	acl := func(args string, parts ...string) {
		t.Helper()
		hf(t, "", append(append([]string{"acl"}, strings.Fields(args)...), "-b", addr)...).want(t, 0, parts...)
	}
	acl("create ci --allow write --subject shop/money.proto", "/subjects/shop/money.proto")
	acl("grant producer ann --topic orders --subject orders-* --yes", "/subjects/orders-*")
	acl("list --subject shop/money.proto", "ci")
	acl("list --subject orders-value", "topic     orders ")
	acl("delete --subject shop/money.proto --yes", "deleted")
}

func TestACL_KeepsTheSpaceInANameAndWarns(t *testing.T) {
	t.Parallel()
	addr, secret := realBroker(t)
	run := func(args ...string) result {
		t.Helper()
		return hf(t, "", append(args, "-O", "json", "-b", addr, "-X", "broker.secret.file="+secret)...)
	}
	const warning = `the name "app " begins or ends with white space`
	run("user", "create", "app ").want(t, 0, warning, `"user": "app "`)
	run("acl", "grant", "producer", "app ", "--topic", "orders", "--yes").want(t, 0, warning, `app "`)
	run("acl", "create", "ann", "--allow", "read", "--group", "app ").want(t, 0, warning, `"name": "app "`)
	if plain := run("acl", "create", "ann", "--allow", "read", "--group", "a b").want(t, 0); strings.Contains(plain.err, "white space") {
		t.Errorf("the command says %q, want no warning for a space within a name", plain.err)
	}
}

// On a terminal, the ACLs are shown on stderr with the confirmation prompt, and stdout has only results.
func TestACL_Asks(t *testing.T) {
	for answer, created := range map[string]bool{"no\n": false, "yes\n": true} {
		_, addr := fake(t)
		c := newCall(answer)
		c.inTTY, c.errTTY = true, true
		code := c.run(t, "acl", "grant", "producer", "ann", "--topic", "orders", "-b", addr)
		if (code == 0) != created || !strings.Contains(c.err.String(), "write") || strings.Contains(c.out.String(), "created") != created {
			t.Errorf("%q: status %d\nstdout: %s\nstderr: %s", answer, code, c.out, c.err)
		}
	}
}

func TestACL_WrongWords(t *testing.T) {
	for args, says := range map[string]string{
		"grant boss ann":                             "expected producer, consumer, streams, admin",
		"grant producer ann":                         "--topic NAME",
		"grant consumer ann --topic a":               "--group NAME",
		"grant streams ann":                          "application.id",
		"grant producer ann --topic a --group b":     "leave --group out",
		"create ann --topic a":                       "--allow",
		"create ann --allow read":                    "on what",
		"create ann --allow fly --topic a":           "unknown operation",
		"create ann --allow any --topic a":           "unknown operation",
		"create ann --allow read --topic= --topic a": "empty",
		"create User: --allow read --topic a":        "empty",
		"delete":                                     "--all",
		"grant":                                      "acl grant ROLE USER",
	} {
		hf(t, "", append([]string{"acl"}, strings.Fields(args)...)...).want(t, 2, says)
	}
}

// When the broker rejects an ACL, the command shows the broker's reason and the ACLs that were created.
func TestACL_TheBrokerRefuses(t *testing.T) {
	c, addr := fake(t)
	c.ControlKey(int16(kmsg.CreateACLs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		p := req.ResponseKind().(*kmsg.CreateACLsResponse)
		why := "not this one"
		p.Results = []kmsg.CreateACLsResponseResult{{}, {ErrorCode: kerr.PolicyViolation.Code, ErrorMessage: &why}}
		return p, nil, true
	})
	r := hf(t, "", "acl", "create", "ann", "--allow", "read,write", "--topic", "t", "-b", addr).want(t, 1, "not this one", "created")
	if strings.Contains(r.out, "write") || !strings.Contains(r.out, "read") {
		t.Errorf("stdout: %s", r.out)
	}
	why := "upgrade first"
	c.ControlKey(int16(kmsg.DescribeACLs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		p := req.ResponseKind().(*kmsg.DescribeACLsResponse)
		p.ErrorCode, p.ErrorMessage = kerr.SecurityDisabled.Code, &why
		return p, nil, true
	})
	hf(t, "", "acl", "list", "-b", addr).want(t, 1, why)
}
