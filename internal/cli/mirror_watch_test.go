package cli_test

import (
	"html"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/pages"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops"
	"holdfast/tests/harness/brokertest"
)

// linkTo returns the settings of a mirror link named "old" that uses SASL.
func linkTo(address, password string) []string {
	return []string{"mirror.link.old.bootstrap.servers=" + address, "mirror.link.old.security.protocol=SASL_PLAINTEXT",
		`mirror.link.old.sasl.jaas.config=PlainLoginModule required username="admin" password="` + password + `";`}
}

// Commands and console pages report a standby's mirrors but never the link's password. One source topic ends in a
// transaction marker, and another's name is already taken on the standby.
func TestMirrors_EverybodyTellsOfThemAndNobodyOfThePassword(t *testing.T) {
	t.Parallel()
	source := startCluster(t, brokertest.LoopbackOptions{Secure: true, NoACLs: true})
	login := properties(t, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "sasl.username=admin",
		"sasl.password="+brokertest.Password)
	p := startCluster(t, brokertest.LoopbackOptions{
		Set:  append(linkTo(source.Addresses[0], brokertest.Password), "super.users=User:ANONYMOUS"),
		Node: consoletest.Serve(pages.All()...)})
	browser := consoletest.NewBrowser(p.Loopback)
	browser.Await("/mirrors", "holdfast mirror check old -b "+p.Addresses[0])
	source.run("topic create orders taken -p 1 -F "+login).want(t, 0)
	hf(t, "a\nb\n", "produce", "orders", "--transaction", "-b", source.Addresses[0], "-F", login).want(t, 0)
	p.run("topic create taken").want(t, 0)
	conn := &ops.Conn{Client: p.Client}
	if _, err := ops.CallLink(t.Context(), conn, mirrorcall.Call{Kind: mirrorcall.SetStandby, Link: "old", Pattern: ".*"}); err != nil {
		t.Fatal(err)
	}
	p.Await("the marker is copied", func() bool {
		all, err := ops.Mirrors(t.Context(), conn, "old")
		return err == nil && all.Links[0].Rounds > 0 && all.Links[0].Topics[0].Partitions[0].End == 3
	})

	p.run("consume orders -o :end").want(t, 0, `"value": "b"`)
	shown := []string{
		p.run("cluster health").want(t, command.ExitBad, "- mirror: link old: taken: left out (name-taken)", "holdfast topic delete").out,
		p.run("doctor -O json").want(t, command.ExitBad, `"mirror-behind"`).out,
		p.run("cluster config get").want(t, 0).out,
		browser.Await("/mirrors", "left out (name-taken)").Body,
		browser.Await("/topics/orders/partitions", "This topic is a mirror").Body,
		browser.Await("/mirrors", "holdfast mirror promote --link old -b "+p.Addresses[0]).Body,
		browser.Await("/", "This cluster is a standby").Body,
		browser.Get("/brokers/1").Body,
	}
	if page := browser.Get("/topics/taken/partitions").Text(); strings.Contains(page, "This topic is a mirror") {
		t.Errorf("an ordinary topic: %s", page)
	}
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.IncludeSynonyms, q.Resources = true, []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"},
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1", ConfigNames: []string{"mirror.link.old.sasl.jaas.config"}}}
	described, err := q.RequestWith(t.Context(), p.Client)
	if err != nil {
		t.Fatal(err)
	}
	shown = append(shown, string(described.AppendTo(nil)))
	for _, route := range []string{"/metrics", "/v1/status", "/v1/mirrors"} {
		answer, err := http.Get(p.URL(0) + route)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(answer.Body)
		if answer.Body.Close(); err != nil || answer.StatusCode != http.StatusOK {
			t.Fatalf("%s: %v, %s", route, err, answer.Status)
		}
		shown = append(shown, string(body))
	}
	for _, text := range shown {
		if strings.Contains(html.UnescapeString(text), brokertest.Password) {
			t.Errorf("the password is in:\n%s", text)
		}
	}
}

func TestConfigCheck_JudgesLinks(t *testing.T) {
	t.Parallel()
	const password = "sesame-4711"
	for more, want := range map[string]string{
		"": "",
		"mirror.link.old.sasl.pasword=" + password:      "refused   mirror.link.old.sasl.pasword ",
		"mirror.link.old.sasl.mechanism=" + password:    "refused   mirror.link.old.sasl.mechanism ",
		"mirror.link.old.sasl.jaas.config=" + password:  "refused   mirror.link.old.sasl.jaas.config ",
		"mirror.link.new.sasl.password=" + password:     "refused   mirror.link.new.bootstrap.servers",
		"mirror.link.Old.sasl.password=" + password:     "is not the name of a link",
		"mirror.link.old.bootstrap.servers=old.example": "refused   mirror.link.old.bootstrap.servers",
		"mirror.link.old.security.protocol=SSL\nmirror.link.old.ssl.ca.location=" + t.TempDir() + "/none": "refused   " +
			"mirror.link.old.ssl.ca.location ",
	} {
		code := command.ExitBad
		if want == "" {
			code = 0
		}
		r := hf(t, strings.Join(append(linkTo("old.example:9092", password), more), "\n"), "config", "check", "-").want(t, code, want)
		if strings.Contains(r.out+r.err, password) {
			t.Errorf("with %s, the password is shown:\n%s%s", more, r.out, r.err)
		}
	}
	hfWith(t, []string{"HOLDFAST_MIRROR_LINK_EU___WEST_BOOTSTRAP_SERVERS=old.example:9092"}, "config", "check", "--env").
		want(t, 0, "accepted  mirror.link.eu-west.bootstrap.servers=old.example:9092")
}
