package pages_test

import (
	"encoding/binary"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/pages"
	"holdfast/internal/ops"
	"holdfast/internal/ops/schemainfo"
)

func registerSchema(t *testing.T, c *consoletest.Cluster, subject, moreFields string) uint32 {
	v := schemainfo.Version{Text: `{"type":"record","name":"R","fields":[{"name":"salary","type":"int"}` + moreFields + `]}`}
	at := schemainfo.Registry{Registry: (&ops.Conn{Client: c.Client}).CallSchemas}
	must(t, at.Do(t.Context(), http.MethodPost, schemainfo.SubjectPath(subject)+"/versions", v, &v))
	return uint32(v.ID)
}

func TestSchemas_AreTextAndHaveTheRightsOfTheUser(t *testing.T) {
	t.Parallel()
	const markup = "a/><img src=x>&\u202e"
	c := consoletest.Start(t, consoletest.Options{Secure: true}, pages.All()...)
	hidden := registerSchema(t, c, markup, "")
	registerSchema(t, c, markup, `,{"name":"bonus","type":"int","default":0,"doc":"`+markup+`"}`)
	open := registerSchema(t, c, "pay-value", `,{"name":"month","type":"null"}`)
	_, err := c.Admin.CreateTopic(t.Context(), 1, 1, nil, "pay")
	must(t, err)
	for _, id := range []uint32{hidden, open, 7} {
		value := append(binary.BigEndian.AppendUint32([]byte{0}, id), 2)
		must(t, c.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "pay", Value: value}).FirstErr())
	}
	c.AddUser("reader")
	_, err = c.Admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:reader").AllowHosts().Topics("pay").Operations(kadm.OpRead).
		ResourcePatternType(kadm.ACLPatternLiteral))
	must(t, err)
	admin, reader, page := c.Login("admin"), c.Login("reader"), "/brokers/schema?subject="+url.QueryEscape(markup)
	for _, x := range []struct {
		who        *consoletest.Browser
		path       string
		status     int
		has, lacks string
	}{
		{admin, "/brokers/schemas?q=img", 200, "src=x", "pay-value"},
		{admin, page, 200, "&#34;bonus&#34;,</ins>", "<del>"},
		{admin, page + "&version=1&from=2", 200, "&#34;bonus&#34;,</del>", "<ins>"},
		{admin, page + "&version=3", 404, "Not found", "salary"},
		{admin, page + "&from=x", 400, "number of a version", "salary"},
		{admin, "/brokers/schema?subject=none", 404, "Not found", "salary"},
		{admin, "/topics/pay/records/0/0", 200, "salary", "--schema-registry"},
		// denied, although the console has just parsed the schema for admin
		{reader, "/topics/pay/records/0/0", 200, "needs the DESCRIBE permission", "salary"},
		{admin, "/topics/pay/records/0/0", 200, "salary", "needs the DESCRIBE permission"},
		{reader, "/topics/pay/records/0/1", 200, "month", "needs the DESCRIBE permission"},
		{reader, "/topics/pay/records/0/2", 200, "schema.registry.url", "salary"},
		{reader, "/brokers/schemas", 200, "pay-value", "src=x"},
		{reader, page, 403, "lack the permission", "salary"},
	} {
		got := x.who.Get(x.path)
		has := func(text string) bool { return strings.Contains(got.Body, text) }
		if got.Status != x.status || !has(x.has) || has(x.lacks) || has("<img src=x") || has("\u202e") {
			t.Errorf("%s: want %d with %q and without %q or markup, got %d:\n%s", x.path, x.status, x.has, x.lacks, got.Status, got.Text())
		}
	}
}

func TestSchemas_AConfirmationRegistersOnlyWhatWasChecked(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{}, pages.All()...)
	b := c.Browser()
	want := func(got consoletest.Response, status int, text string) consoletest.Response {
		t.Helper()
		if got.Status != status || !strings.Contains(got.Text(), text) || strings.Contains(got.Body, "<img src=x") {
			t.Fatalf("want %d with %q and without markup, got %d: %s", status, text, got.Status, got.Text())
		}
		return got
	}
	check := func(text string) consoletest.Response {
		return b.Post("/change/register-schema", url.Values{"subject": {"pay-value"}, "type": {"AVRO"}, "schema": {text}})
	}
	const text = `{"type":"record","name":"R","doc":"</textarea><img src=x>","fields":[{"name":"salary","type":"long"}]}`
	want(check(text[1:]), http.StatusUnprocessableEntity, "</textarea>")
	shown := want(check(text), http.StatusOK, "starts the new subject")
	want(b.Confirm(shown, "schema", `"int"`), http.StatusConflict, "not the plan that you were shown")
	registerSchema(t, c, "pay-value", "")
	shown = want(b.Confirm(shown), http.StatusConflict, "Changes from version 1")
	want(b.Confirm(shown), http.StatusOK, "is version 2")
	want(b.Confirm(want(check(`"int"`), http.StatusOK, "incompatible at level BACKWARD")), http.StatusConflict, "Nothing was changed")

	const level = "/change/schema-level?plan=1&subject="
	want(b.Get(level+"&level=NONE"), http.StatusNotFound, "") // The empty subject must not select the global level.
	want(b.Confirm(want(b.Get(level+"pay-value&level=NONE"), http.StatusOK, "will accept versions")), http.StatusOK, "level is NONE")
	want(b.Confirm(b.Get(level+"pay-value&level=global")), http.StatusOK, "Compatibility BACKWARD")
}

func TestSchemas_ATypedSubjectIsTrimmedUnlessItExists(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{}, pages.All()...)
	b := c.Browser()
	registerSchema(t, c, "pay-value", "")
	registerSchema(t, c, "odd ", "")
	for _, subject := range []string{"pay-value ", "\tpay-value", "odd "} {
		got := b.Post("/change/register-schema", url.Values{"subject": {subject}, "type": {"AVRO"}, "schema": {`"int"`}})
		if want := "incompatible at level BACKWARD"; !strings.Contains(got.Text(), want) {
			t.Errorf("the plan for %q says %q, want %q", subject, got.Text(), want)
		}
	}
}
