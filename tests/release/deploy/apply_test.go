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
