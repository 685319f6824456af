//go:build rig

package kerberos_test

import (
	"cmp"
	"os/exec"
	"strings"
	"testing"

	"holdfast/internal/config/subject"
	"holdfast/tests/harness/sites"
)

// nameRules returns every combination of some formats, filters, replacements and endings.
func nameRules() []string {
	rules := []string{"RULE:"}
	for _, choices := range [][]string{
		{"[1:$1]", "[1:$1@$0]", "[2:$1]", "[2:$1/$2@$0]", "[2:$2.$01]"},
		{"", "()", "(.*@PARTNER.COM)", "(ann|App.*)", `(\w+)`},
		{"", "s/@.*//", "s/.*/fixed/", "s/n/x/", "s/n/x/g", "s/[^a-z]/_/g", `s/^(.)(\w*).*$/$2\$$10/`,
			"s/n*//g", "s/(x)?n/<$1$0>/g", "s/^/p/g"},
		{"", "/L", "U", ",DEFAULT"},
	} {
		var longer []string
		for _, rule := range rules {
			for _, choice := range choices {
				longer = append(longer, rule+choice)
			}
		}
		rules = longer
	}
	return rules
}

func TestUserNamesAreKafkas(t *testing.T) {
	t.Parallel()
	var cases, ours []string
	for _, text := range nameRules() {
		rules, err := subject.ParseKerberosRules(strings.Split(text, ","))
		check(t, err)
		for _, principal := range []string{"ann@" + home, "Joanna@" + partner, "ann@example.com", "App/n1.example@" + home,
			"app/n@" + partner, "a/b/c@" + home, "İnge.Weiß@" + home, "PC$@" + home} {
			name, realm, _ := strings.Cut(principal, "@")
			user, _ := rules.User(strings.Split(name, "/"), realm, home)
			cases, ours = append(cases, text+" "+principal), append(ours, cmp.Or(user, "refused"))
		}
	}
	java := sites.Java(append([]string{"-Dfile.encoding=UTF-8", "-Dstdout.encoding=UTF-8"}, sites.Small...), sites.Kafka44.Classpath(t), "",
		"testdata/ShortNames.java", sites.WriteProperties(t, t.TempDir(), cases))
	out, err := exec.CommandContext(t.Context(), java.Path, java.Args...).Output()
	kafkas := strings.Split(strings.TrimSpace(string(out)), "\n")
	if err != nil || len(kafkas) != len(cases) {
		t.Fatalf("Kafka gave %d names for %d cases: %v", len(kafkas), len(cases), err)
	}
	for i, want := range kafkas {
		if ours[i] != want {
			t.Fatalf("%s: got %q, and Kafka gives %q", cases[i], ours[i], want)
		}
	}
	t.Logf("%d cases, of which %d are refused", len(cases), strings.Count(string(out), "refused"))
}
