//go:build rig

package production_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/tests/harness/polling"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
)

// ApiVersions 5 names the broker that a client means to reach. A command with the broker secret dials the local broker
// in place of the others, and the console reaches them through the brokers' own connections.
func TestSecretAndConsoleWorkOnEveryHost(t *testing.T) {
	binaries := []string{rig.Binary(t), rig.BinaryOf(t, rig.LastRelease)}
	production.Run(t, production.Options{DiskMiB: 256}, func(c *production.Cluster) {
		password := filepath.Join(t.TempDir(), "password")
		must(t, os.WriteFile(password, []byte(c.App.Password), 0o600))
		for _, n := range c.Nodes {
			awaitPage := openConsole(t, n.Place.Admin, c.Admin)
			for i, binary := range binaries {
				user := fmt.Sprintf("user-%d-%d", n.ID, i)
				for _, args := range [][]string{
					{"user", "create", user, "--password-file", password},
					{"cluster", "health", "--wait", "1m"},
				} {
					// With another client id, only the login tells the broker that this is one of Holdfast's commands.
					out, err := c.TryWithSecretOn(n.ID, binary, append(args, "-b", n.Place.Addr, "-X", "client.id=deploy")...)
					if err != nil {
						t.Fatalf("%s %v on host %d: %v\n%s", binary, args, n.ID, err, out)
					}
				}
				awaitPage("/users", user)
			}
			for _, other := range c.Nodes {
				awaitPage(fmt.Sprint("/brokers/", other.ID), "Network since the start")
			}
		}
	})
}

// openConsole logs in to the console at an admin address. It returns a function that waits until a page has a text.
func openConsole(t *testing.T, address string, user production.User) (awaitPage func(path, text string)) {
	jar, err := cookiejar.New(nil)
	must(t, err)
	browser, base := &http.Client{Jar: jar, Timeout: waitTimeout}, "https://"+address
	load := func(method, path string, form url.Values) string {
		q, err := http.NewRequestWithContext(t.Context(), method, base+path, strings.NewReader(form.Encode()))
		must(t, err)
		q.Header = http.Header{"Origin": {base}, "Content-Type": {"application/x-www-form-urlencoded"}}
		response, err := browser.Do(q)
		must(t, err)
		page, err := io.ReadAll(response.Body)
		must(t, err)
		must(t, response.Body.Close())
		return string(page)
	}
	load(http.MethodPost, "/login", url.Values{"user": {user.Name}, "password": {user.Password}})
	return func(path, text string) {
		polling.Within(waitTimeout).Until(t, base+path+" shows "+text, func() bool {
			return strings.Contains(load(http.MethodGet, path, nil), text)
		})
	}
}
