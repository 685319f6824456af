package cli_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// The report suggests the fewest commands that would allow the denied requests. It suggests no ACL for anonymous
// clients.
func TestACLReport_SaysHowToLetThemIn(t *testing.T) {
	s := &statusCluster{access: report.AccessStatus{Mode: "observe", Since: time.Now(), Logins: []string{"SASL_SSL://h:9094"}}}
	add := func(principal kafka.Principal, operation, resource, name string) {
		s.access.Refusals = append(s.access.Refusals, report.AccessRefusal{Principal: principal, Host: "10.0.0.7", Software: "java 4.3",
			Operation: operation, Resource: resource, Name: name, Count: 2})
	}
	add("User:ann", "IDEMPOTENT_WRITE", "CLUSTER", "kafka-cluster")
	add("User:ann", "DESCRIBE", "TOPIC", "orders")
	add("User:ann", "WRITE", "TOPIC", "orders")
	add("User:ann", "WRITE", "TOPIC", "audit")
	add("User:bob", "READ", "GROUP", "it's; rm *")
	add("User:bob", "READ", "GROUP", "a\nb")
	add("User:bob", "READ", "GROUP", "*")
	add("User:bob", "READ", "GROUP", "*\x00")
	add("User:bob", "READ", "GROUP", "\xff")
	add("User:*", "READ", "TOPIC", "orders")
	add("User:bob", "DESCRIBE_CONFIGS", "CLUSTER", "kafka-cluster")
	add(kafka.Anonymous, "READ", "TOPIC", "orders")
	addr := s.start(t)
	r := hf(t, "", "acl", "report", "-b", addr).want(t, 0,
		"  holdfast acl create ann --allow write --topic audit --topic orders\n",
		`  holdfast acl create bob --allow read --group $'a\nb' --group 'it'\''s; rm \*'`+"\n",
		"  holdfast acl create bob --allow describe-configs --cluster\n",
		"rename the group whose name is *", "rename the user whose name is *", "no command can name it",
		"Clients that do not log in need a login first:", "holdfast user create NAME", "SASL_SSL://h:9094", "10.0.0.7")
	if strings.Contains(r.out, "create ANONYMOUS") || strings.Contains(r.out, "idempotent") || strings.Contains(r.out, "describe  ") {
		t.Errorf("too much: %s", r.out)
	}
	s.access = report.AccessStatus{Mode: "observe", Since: time.Now()}
	hf(t, "", "acl", "report", "-b", addr).want(t, 0, "nobody did")
	s.access = report.AccessStatus{Mode: "enforce"}
	if r := hf(t, "", "acl", "report", "-b", addr).want(t, 0, "audit log"); strings.Contains(r.out, "observe") {
		t.Errorf("it advises to open the cluster: %s", r.out)
	}
	s.access = report.AccessStatus{Mode: "off"}
	hf(t, "", "acl", "report", "-b", addr).want(t, 0, "cluster config set security.mode=observe")
}
