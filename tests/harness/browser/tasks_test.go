//go:build rig

package browser_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/pages"
	"holdfast/tests/harness/browser"
)

// daily is the fixture of the daily tasks. The page `admin` belongs to a super user. The page `viewer` belongs to a user
// who may describe everything, may read only the topic "jobs", and may change nothing.
type daily struct {
	*consoletest.Cluster
	t             *testing.T
	admin, viewer *browser.Page
}

// Each task begins in the sidebar and follows only what the pages offer. All tasks share one cluster and two tabs.
func TestTasks_ANewcomerDoesEach_AndAViewerNone(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Secure: true, Set: []string{"offsets.topic.num.partitions=1"}}, pages.All()...)
	d := daily{Cluster: c, t: t}
	c.AddUser("viewer")
	for _, acls := range []*kadm.ACLBuilder{
		kadm.NewACLs().Topics("*").Clusters().Operations(kadm.OpDescribe, kadm.OpDescribeConfigs),
		kadm.NewACLs().Topics("jobs").Operations(kadm.OpRead),
	} {
		_, err := c.Admin.CreateACLs(t.Context(), acls.Allow("User:viewer").AllowHosts().ResourcePatternType(kadm.ACLPatternLiteral))
		d.must(err)
	}
	_, err := c.Admin.CreateTopics(t.Context(), 1, 1, nil, "orders", "jobs")
	d.must(err)
	d.admin, d.viewer = browser.Open(t, c.URL(0)+"/topics"), browser.Open(t, c.URL(0)+"/topics")
	consoleLogIn(d.admin, "admin")
	consoleLogIn(d.viewer, "viewer")

	d.registerSchemas()
	d.setLevel()
	d.filterAndDownload()
	d.writeAgain()
	d.addPartitions()
	d.emptyTopic()
	d.createUser()
	d.changeACLs()
	d.changeQuotas()
	d.deleteUser()
}

func (d daily) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

// follow clicks on a link, and waits for the page that the link leads to.
func follow(p *browser.Page, selector, text string) {
	browser.Eval[bool](p, "window.isOld = true")
	p.ClickText(selector, text)
	p.AwaitTrue("!window.isOld")
}

// visit opens a section of the sidebar, and then follows the links with the given texts.
func visit(p *browser.Page, section string, links ...string) {
	follow(p, ".sidebar a", section)
	for _, text := range links {
		follow(p, "main a", text)
	}
}

// plan submits the administrator's form, and waits for a text of the plan.
func (d daily) plan(text string) {
	follow(d.admin, "form button.primary", "")
	d.admin.Await("main", text)
}

func (d daily) confirm(button, notice string) {
	follow(d.admin, "form[method=post] button", button)
	d.admin.Await("#notice", notice)
}

// refuseViewer opens the administrator's current page as the viewer, as if the address had been shared.
func (d daily) refuseViewer(text string) {
	d.viewer.Go(d.admin.URL())
	d.viewerLacks(text)
}

func (d daily) viewerLacks(text string) {
	d.viewer.Await("h1", "You lack the permission")
	d.viewer.Await("main", text)
}

// isNotOffered checks that a page of the viewer has none of the buttons.
func (d daily) isNotOffered(path string, buttons ...string) {
	d.t.Helper()
	d.viewer.Go(d.URL(0) + path)
	d.viewer.Await(".tabs", "")
	for _, button := range buttons {
		if strings.Contains(d.viewer.Text("main a"), button) {
			d.t.Errorf("%s offers %q to a user who lacks the permission", path, button)
		}
	}
}

func paste(p *browser.Page, selector, text string) {
	p.Await(selector, "")
	browser.Eval[string](p, fmt.Sprintf("document.querySelector(%q).value = %q", selector, text))
}

func orderSchema(moreFields string) string {
	return `{"type":"record","name":"Order","fields":[` + "\n" + `{"name":"cents","type":"int"}` + moreFields + `]}`
}

func (d daily) registerSchemas() {
	p := d.admin
	visit(p, "Schemas", "Register a schema")
	p.Type("[name=subject]", "orders-value")
	paste(p, "[name=schema]", orderSchema(""))
	d.plan("starts the new subject")
	d.confirm("Register the schema", "is version 1")

	follow(p, "main a", "Register a new version")
	paste(p, "[name=schema]", orderSchema(`,{"name":"city","type":"string"}`))
	d.plan("incompatible at level BACKWARD")
	follow(p, "button", "Edit")
	p.AwaitTrue(`document.querySelector("[name=schema]").value.includes("city")`)
	paste(p, "[name=schema]", orderSchema(`,{"name":"city","type":"string","default":""}`))
	d.plan("is compatible at level BACKWARD")
	d.confirm("Register the schema", "is version 2")

	d.viewer.Go(d.URL(0) + "/change/register-schema?subject=orders-value") // No page offers this to the viewer.
	paste(d.viewer, "[name=schema]", orderSchema(`,{"name":"note","type":"string","default":""}`))
	follow(d.viewer, "button", "Check compatibility") // The check needs only the Describe permission.
	follow(d.viewer, "button", "Register the schema")
	d.viewerLacks("WRITE")
}

func (d daily) setLevel() {
	visit(d.admin, "Schemas", "orders-value", "Set the compatibility level")
	d.viewer.Go(d.admin.URL())
	for _, p := range []*browser.Page{d.viewer, d.admin} {
		p.Click("[value=FULL]")
		follow(p, "button", "Show the plan")
		follow(p, "button", "Set the level")
	}
	d.viewerLacks("permission")
	d.admin.Await(".facts", "Compatibility FULL")
}

func (d daily) filterAndDownload() {
	p := d.admin
	putOrders(d.t, d.Client, &kgo.Record{Value: []byte(`{"cents":900,"city":"<img src=x>"}`)}, &kgo.Record{Value: []byte(`{"other":900}`)})
	for _, cents := range []string{"80", "1000"} {
		value := url.Values{"value": {`{"cents":` + cents + `,"city":"Oslo"}`}, "value-as": {"schema"}}
		if got := d.Login("admin").Post("/topics/orders/records/write", value); !strings.Contains(got.Text(), "was acknowledged") {
			d.t.Fatal(got.Text())
		}
	}
	visit(p, "Topics", "orders")
	follow(p, ".tabs a", "Records")
	p.Click("#more summary")
	p.Type("[name=field]", "cents")
	paste(p, "[name=compare]", "above")
	p.Type("[name=with]", "100")
	follow(p, "button", "Search")
	// The search and the download are retried, because on a busy machine the registry may be too slow for one attempt.
	d.Await("the search has decoded every record", func() bool {
		p.Go(p.URL())
		p.AwaitGone("[data-state=running]")
		return strings.Contains(p.Text("#progress"), "2 records. That is all")
	})
	d.refuseViewer("orders")

	link := browser.Eval[string](p, `(b => b.formAction + "?" + new URLSearchParams(new FormData(b.form)))
		(document.querySelector("button[formaction$=download]"))`)
	var file string
	d.Await("the download has a decoded record", func() bool {
		file = browser.Eval[string](p, fmt.Sprintf(`fetch(%q).then(async r => r.headers.get("Content-Disposition") + await r.text())`,
			link))
		return strings.HasPrefix(file, "attachment; filename=orders.jsonl{") && strings.Contains(file, "value_decoded")
	})
	if strings.Count(file, "\n") != 2 || !strings.Contains(file, `"value_decoded":{"cents":1000,"city":"Oslo"}`) ||
		!strings.Contains(file, "<img src=x>") {
		d.t.Errorf("the download is %s", file)
	}
	d.viewer.Go(link)
	d.viewerLacks("needs the Read permission on topic orders")
}

func (d daily) writeAgain() {
	p := d.admin
	d.must(d.Client.ProduceSync(d.t.Context(), &kgo.Record{Topic: "jobs", Key: []byte("job-1"), Value: []byte(`{"to":"<img src=x>"}`),
		Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("7f")}}}).FirstErr())
	visit(p, "Topics", "jobs")
	follow(p, ".tabs a", "Records")
	p.Click("#rows summary")
	follow(p, "#rows a", "Write again")
	p.Await("main", "receive the copy as a new record")
	d.refuseViewer("needs the Write permission on topic jobs")
	follow(p, "main a", "Edit")
	d.plan("jobs, partition 0")
	d.confirm("Write the record", "topic jobs, partition 0, offset 1")
}

func (d daily) addPartitions() {
	visit(d.admin, "Topics", "orders", "Settings", "Add partitions")
	d.admin.Type("[name=total]", "3")
	d.plan("Keys move to other partitions")
	d.refuseViewer("needs the Alter permission on topic orders")
	d.confirm("Add the partitions", "has 3 partitions")
	d.isNotOffered("/topics/orders/settings", "Add partitions", "Empty topic")
}

func (d daily) emptyTopic() {
	p := d.admin
	visit(p, "Topics", "jobs")
	follow(p, ".tabs a", "Settings")
	follow(p, "main a", "Empty topic")
	p.Await("main", "about 2 records")
	d.refuseViewer("needs the Delete permission on topic jobs")
	p.Type("[name=typed]", "jobs")
	d.confirm("Empty the topic", "was emptied")
	follow(p, ".tabs a", "Records")
	p.Await("#progress", "No records")
}

const needsAlter = "needs the Alter permission on the cluster"

func (d daily) createUser() {
	p := d.admin
	typePassword := func(password string) {
		p.Type("[name=password]", password)
		p.Type("[name=password-again]", password)
	}
	visit(p, "Users", "Create a user")
	p.Type("[name=user]", "alice")
	d.plan("New user alice")
	d.refuseViewer(needsAlter)
	typePassword("first")
	d.confirm("Create the user", "alice was created")

	follow(p, "a[href$='user=alice']", "Change password")
	d.refuseViewer(needsAlter)
	typePassword(consoletest.Password)
	d.confirm("Change the password", "was changed")
	d.Login("alice")
	d.isNotOffered("/users", "Create a user", "Delete")
}

func (d daily) changeACLs() {
	p := d.admin
	visit(p, "Users", "alice", "Grant a role")
	p.Type("[name=topics]", "orders")
	p.Type("[name=groups]", "billing")
	d.plan("holdfast acl grant consumer alice --topic orders --group billing")
	d.refuseViewer(needsAlter)
	d.confirm("Create the ACLs", "were created")
	alice := d.Login("alice")
	alice.Await("/topics/orders/records", "Oslo")

	follow(p, "main a", "Create an ACL")
	p.Type("[name=user]", "alice")
	paste(p, "[name=permission]", "deny")
	p.Click("[value=read]")
	p.Type("[name=name]", "ord*")
	d.plan("A deny ACL overrides")
	d.refuseViewer(needsAlter)
	d.confirm("Create the ACLs", "1 ACL was created")
	alice.Await("/topics/orders/records", "You lack the permission")

	follow(p, "a[href*='permission=deny']", "Delete")
	d.refuseViewer(needsAlter)
	d.confirm("Delete the ACLs", "1 ACL was deleted")
	alice.Await("/topics/orders/records", "Oslo")
	d.isNotOffered("/rules", "Create an ACL", "Grant a role", "Delete")
}

func (d daily) changeQuotas() {
	const needs = "needs the AlterConfigs permission on the cluster"
	p := d.admin
	visit(p, "Users", "Quotas", "Set a quota")
	p.Type("[name=user]", "alice")
	p.Type("[name=limit]", "10MiB")
	d.plan("producer_byte_rate of user alice")
	d.refuseViewer(needs)
	d.confirm("Set the quota", "was set")
	p.Await("#list", "10.0 MiB/s")
	d.isNotOffered("/quotas", "Set a quota", "Delete")

	follow(p, "#list a", "Delete")
	d.refuseViewer(needs)
	d.confirm("Delete the quota", "was deleted")
	p.Await("#list", "No quotas")
}

func (d daily) deleteUser() {
	p := d.admin
	visit(p, "Users")
	follow(p, "a[href$='user=alice']", "Delete")
	p.Await("main", "ACLs remain")
	d.refuseViewer(needsAlter)
	p.Type("[name=typed]", "alice")
	d.confirm("Delete the user", "alice was deleted")
	p.Await("#list", "alice none")
}
