package console_test

import (
	"encoding/base64"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/sso/ssotest"
	"holdfast/internal/console/userpages"
	"holdfast/tests/harness/brokertest"
)

func TestSingleSignOn_WithIDTokens(t *testing.T) {
	t.Parallel()
	f := ssoFixture{provider: ssotest.Start(t, httptest.NewServer, time.Now)}
	f.Cluster = consoletest.Start(t, consoletest.Options{Secure: true, Set: append(f.provider.Settings(),
		"sasl.oauthbearer.groups.claim.name=groups", "admin.console.oidc.use.id.token=true",
		"admin.console.oidc.required.claims=hd=example.com")}, visibleTopics, userpages.Pages())
	f.base = f.URL(0)

	f.provider.Behave(ssotest.Behavior{IDToken: ssotest.Claims{"hd": "example.net"}})
	b := f.browser(true)
	wantRefusal(t, b, b.Get("/login/oidc"), "required claim")
	f.provider.Behave(ssotest.Behavior{IDToken: ssotest.Claims{"hd": "example.com", "sub": "7f", "name": "<i>Alice"},
		TokenResponse: ssotest.Claims{"access_token": "opaque"}})
	b.Get("/login/oidc")
	if got := b.Get("/users"); got.Status != http.StatusForbidden || !strings.Contains(got.Body, ">&lt;i&gt;Alice</strong>") {
		t.Errorf("got %d %s", got.Status, got.Body)
	}
	if err := f.clientFor(t, ssotest.ClientID).Ping(t.Context()); err == nil {
		t.Error("the listener accepts an ID token for the console")
	}
	f.testGroupDeny(t)
	f.Await("the audit log has the name and both refused tokens", func() bool {
		log, _ := os.ReadFile(filepath.Join(f.Dir(0), "audit.log"))
		return strings.Contains(string(log), `"principal":"User:9c","display_name":"billing"`) &&
			strings.Contains(string(log), "required claim") && strings.Contains(string(log), "invalid audience")
	})
}

// clientFor returns a Kafka client whose token has the given audience, and no groups claim.
func (f ssoFixture) clientFor(t *testing.T, audience string) *kgo.Client {
	token := f.provider.Sign(ssotest.Claims{"iss": f.provider.URL, "aud": audience, "sub": "9c", "preferred_username": "billing",
		"hd": "example.com", "exp": time.Now().Add(time.Hour).Unix()})
	cl, err := kgo.NewClient(kgo.SeedBrokers(f.Addresses...), kgo.SASL(oauth.Auth{Token: token}.AsMechanism()), kgo.DisableClientMetrics())
	f.Must(err)
	t.Cleanup(cl.Close)
	return cl
}

// testGroupDeny checks that the plan of a DENY for a group, and health afterwards, name a service without a list of groups.
func (f ssoFixture) testGroupDeny(t *testing.T) {
	service, admin := f.clientFor(t, ssotest.Audience), f.Login("admin")
	_, err := f.Admin.CreateACLs(t.Context(),
		kadm.NewACLs().Allow("User:9c").Topics("pay").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll))
	f.Must(errors.Join(err, service.Ping(t.Context())))
	admin.Confirm(admin.Await("/change/create-acl?plan=1&user=Group:temps&permission=deny&operation=all&resource=topic&name=pay",
		"would lose access: User:9c (billing)."))
	basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("admin:"+brokertest.Password))
	f.Await("health names the refused service", func() bool {
		_, _ = kadm.NewClient(service).DescribeTopicConfigs(t.Context(), "pay")
		return strings.Contains(admin.Do(http.MethodGet, "/healthz", "", "Authorization", basic).Body, "User:9c (billing)")
	})
	if got := f.browser(false).Get("/readyz").Body; strings.Contains(got, "billing") {
		t.Errorf("a visitor without a login reads %s", got)
	}
	admin.Await("/change/set-quota?plan=1&user=Group:temps&quota=producer_byte_rate&limit=1MiB", "limits nobody")
}
