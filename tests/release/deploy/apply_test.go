package deploy

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"

	"holdfast/tests/manual/pages"
)

func TestChart_AppliesTopicsAndUsers(t *testing.T) {
	r := install(t, pages.Blocks(t, "kubernetes.md#topics-and-users", "yaml")[0], secured)
	if len(r.jobs) != 1 || r.jobs[0].Annotations["helm.sh/hook"] != "post-install,post-upgrade" {
		t.Fatalf("want one job that runs after installations and upgrades: %v", r.jobs)
	}
	var got []string
	for _, c := range r.jobs[0].Spec.Template.Spec.Containers {
		got = append(got, strings.Join(c.Args[:len(c.Args)-1], " "))
	}
	want := []string{"topic apply --keep-records --file=/etc/holdfast-apply/topics.json",
		"user apply --file=/etc/holdfast-apply/users.json"}
	if !slices.Equal(got, want) {
		t.Errorf("the job runs %q, want %q", got, want)
	}
	if !reflect.DeepEqual(r.sets, install(t, secured).sets) {
		t.Error("topics and users change the StatefulSet, which would restart the brokers")
	}
}

// Helm reads numbers as floating point, and would print this one with an exponent.
func TestChart_AppliesLargeNumbers(t *testing.T) {
	r := install(t, "apply: {topics: [{name: orders, configs: {retention.ms: 2592000000}}]}\n")
	if !slices.ContainsFunc(r.configs, func(c core.ConfigMap) bool { return strings.Contains(c.Data["topics.json"], ": 2592000000\n") }) {
		t.Errorf("no ConfigMap has the number: %v", r.configs)
	}
}

func TestChart_ApplyRefusesWhatHelmWouldChange(t *testing.T) {
	for values, path := range map[string]string{
		"topics: [{name: 00123}]": "apply.topics[0].name is a name, but Helm has read it as 83",
		"topics: [{name: a, configs: {retention.ms: 9223372036854775807}}]": "apply.topics[0].configs.retention.ms",
		"users: [{name: no}]": "apply.users[0].name",
		"users: [{name: a, acls: [{allow: read, topic: [b, 1.10]}]}]":        "apply.users[0].acls[0].topic[1]",
		"users: [{name: a, acls: [{allow: read, group: 007}]}]":              "apply.users[0].acls[0].group",
		"users: [{name: a, quotas: {producer_byte_rate: 9007199254740993}}]": "apply.users[0].quotas.producer_byte_rate",
	} {
		_, err := tryRender(t, "apply: {"+values+"}\n", secured)
		if err == nil || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "put it in quotes") {
			t.Errorf("%s: got %v, want a refusal of %s", values, err, path)
		}
	}
}

func TestChart_AppliesQuotedValuesUnchanged(t *testing.T) {
	r := install(t, `apply: {topics: [{name: "00123", configs: {retention.ms: "9223372036854775807", retention.bytes: -1}}],
  users: [{name: a, acls: [{allow: describe, cluster: true}], quotas: null}]}
`, secured)
	for _, want := range []string{`"name": "00123"`, `"retention.ms": "9223372036854775807"`, `"retention.bytes": -1`} {
		if !slices.ContainsFunc(r.configs, func(c core.ConfigMap) bool { return strings.Contains(c.Data["topics.json"], want) }) {
			t.Errorf("no ConfigMap has %s: %v", want, r.configs)
		}
	}
}

func TestChart_ApplyRefusesWithTheFix(t *testing.T) {
	for values, fix := range map[string]string{
		"auth.enabled=false":                          "set auth.enabled=true",
		secured + ",apply.users[0].password=visible":  "set apply.passwordSecret",
		secured + ",apply.users[0].password_file=ann": "set apply.passwordSecret",
	} {
		if _, err := tryRender(t, "apply.users[0].name=ann,"+values); err == nil || !strings.Contains(err.Error(), fix) {
			t.Errorf("%s: got %v, want %q", values, err, fix)
		}
	}
}
