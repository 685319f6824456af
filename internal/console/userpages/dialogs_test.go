package userpages_test

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/userpages"
)

func TestDialogs_ChangeOnlyWhatTheyShow_AndNeverRepeatAPassword(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Secure: true}, userpages.Pages())
	b, name := c.Login("admin"), url.QueryEscape(hostile)

	const secret = "correct horse"
	shown := b.Get("/change/create-user?plan=1&user=" + name)
	got := b.Confirm(shown, "password", secret, "password-again", secret+"x")
	if want(t, got, http.StatusUnprocessableEntity, "passwords are different"); strings.Contains(got.Body+got.URL.String(), "horse") {
		t.Errorf("the page repeats the password: %s", got.Body)
	}
	want(t, b.Confirm(shown), http.StatusUnprocessableEntity, "password is empty")
	want(t, b.Confirm(shown, "password", secret, "password-again", secret), http.StatusOK, "was created", "!horse")
	if got := b.Confirm(shown, "password", "other", "password-again", "other"); !strings.Contains(got.Text(), " exists; ") {
		t.Errorf("a second confirmation must not replace the password: %s", got.Text())
	}
	want(t, b.Get("/change/delete-user?user=admin"), http.StatusOK, "You are logged in as this user")

	acl := "/change/create-acl?plan=1&resource=group&name=" + name + "&user=" + name + "&operation="
	want(t, b.Confirm(b.Get(acl+"read")), http.StatusOK, "1 ACL was created")
	want(t, b.Get(acl+"read"), http.StatusOK, "exist already", "!Create the ACLs")
	want(t, b.Get("/change/create-acl?plan=1&resource=cluster&user=*&permission=deny&operation=alter"), http.StatusOK, "You may lose")
	want(t, b.Get("/change/grant-role?plan=1&role=consumer&user=ann&topics=a"), http.StatusUnprocessableEntity,
		"fill in Groups", "!--group")

	// A deletion is refused if its line has gained an operation, and leaves the other lines alone.
	deletion := html.UnescapeString(regexp.MustCompile(`/change/delete-acl[^"]*`).FindString(b.Get("/rules").Body))
	shown = b.Get(deletion)
	want(t, b.Confirm(b.Get(acl+"delete")), http.StatusOK, "1 ACL was created")
	want(t, b.Confirm(b.Get(acl+"read&host=10.0.0.7")), http.StatusOK, "1 ACL was created")
	shown = b.Confirm(shown)
	want(t, shown, http.StatusConflict, "not the plan that you were shown", "read, delete", "--allow read,delete")
	want(t, b.Confirm(shown), http.StatusOK, "2 ACLs were deleted", "10.0.0.7", "!anywhere")

	shown = b.Get("/change/delete-user?user=" + name)
	want(t, shown, http.StatusOK, "ACLs remain")
	want(t, b.Confirm(shown), http.StatusOK, "was deleted")

	const quota = "/change/set-quota?plan=1&quota=producer_byte_rate&"
	want(t, b.Get(quota+"ip=10.0.0.7&limit=1"), http.StatusUnprocessableEntity, "no plan")
	want(t, b.Get(quota+"user=a&default-user=1&limit=1"), http.StatusUnprocessableEntity, "not both")
	want(t, b.Confirm(b.Get(quota+"default-user=1&limit=1GiB&client-id="+name)), http.StatusOK, "was set", "1.0 GiB/s")
	deletion = html.UnescapeString(regexp.MustCompile(`/change/delete-quota[^"]*`).FindString(b.Get("/quotas").Body))
	want(t, b.Confirm(b.Get(deletion)), http.StatusOK, "was deleted", "No quotas")
}
