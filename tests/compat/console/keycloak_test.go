//go:build rig

package console_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"holdfast/tests/harness/browser"
	"holdfast/tests/harness/polling"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/stores"
)

const (
	keycloakVersion = "26.5.6"
	keycloakJava    = "JAVA_OPTS_APPEND=-XX:TieredStopAtLevel=1"

	// These values are in testdata/keycloak-realm.json, where every password and secret is ssoSecret.
	aliceID       = "0a11ce00-0000-4000-8000-000000000001"
	billingID     = "0b111100-0000-4000-8000-000000000002"
	tokenLifetime = 15 * time.Second
)

// startKeycloak starts Keycloak with a database in memory, creates the realm, and returns the realm's issuer.
func startKeycloak(t *testing.T) string {
	home := stores.MavenArchive(t, "org.keycloak", "keycloak-quarkus-dist", keycloakVersion, keycloakJava+" bin/kc.sh build --db=dev-mem")
	port, dir := fmt.Sprint(rig.FreePort(t)), rig.TempDir(t)
	base := "http://localhost:" + port
	p, err := rig.Start(rig.Command{Path: filepath.Join(home, "bin", "kc.sh"), Dir: dir, Log: filepath.Join(dir, "log"),
		Args: []string{"start", "--optimized", "--cache=local", "--http-enabled=true", "--http-host=127.0.0.1", "--http-port=" + port,
			"--hostname=" + base},
		Env: []string{keycloakJava, "KC_BOOTSTRAP_ADMIN_CLIENT_ID=rig", "KC_BOOTSTRAP_ADMIN_CLIENT_SECRET=" + ssoSecret}})
	must(t, err)
	t.Cleanup(p.KillGroup)
	var token string
	for began := time.Now(); token == ""; time.Sleep(time.Second) {
		if !p.Alive() || time.Since(began) > rig.Limit(5*time.Minute) {
			t.Fatalf("Keycloak does not start: %v\n%s", err, p.Tail(4000))
		}
		token, err = serviceToken(base+"/realms/master", "rig")
	}
	realm, err := os.ReadFile(filepath.Join(rig.Root(), "tests", "compat", "console", "testdata", "keycloak-realm.json"))
	must(t, err)
	q, err := http.NewRequestWithContext(t.Context(), http.MethodPost, base+"/admin/realms", bytes.NewReader(realm))
	must(t, err)
	q.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
	response, err := http.DefaultClient.Do(q)
	must(t, err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusCreated {
		t.Fatalf("Keycloak refuses the realm with %s:\n%s", response.Status, p.Tail(4000))
	}
	return base + "/realms/main"
}

// serviceToken returns an access token for the service account of a client.
func serviceToken(issuer, client string) (string, error) {
	response, err := (&http.Client{Timeout: rig.Limit(time.Minute)}).PostForm(issuer+"/protocol/openid-connect/token",
		url.Values{"grant_type": {"client_credentials"}, "client_id": {client}, "client_secret": {ssoSecret}})
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	var body struct {
		Token string `json:"access_token"`
	}
	if json.NewDecoder(response.Body).Decode(&body) != nil || body.Token == "" {
		return "", fmt.Errorf("no token for %s: %s", client, response.Status)
	}
	return body.Token, nil
}

// keycloakSite is a broker that accepts Keycloak's tokens. The group payments administers it, and the service account
// billing, which is in no group, may write to the topic pay-in.
type keycloakSite struct {
	t                     *testing.T
	issuer, address, base string
	broker                *rig.Process
}

func startKeycloakSite(t *testing.T, issuer string, settings ...string) keycloakSite {
	admin := freeAddress(t)
	s := keycloakSite{t: t, issuer: issuer, address: freeAddress(t), base: "http://" + admin}
	args := []string{"server", "--data-dir", "data"}
	for _, setting := range append(settings, "node.id=1", "listeners=SASL_PLAINTEXT://"+s.address, "admin.listen="+admin,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin",
		"sasl.enabled.mechanisms=PLAIN,OAUTHBEARER", "sasl.plain.without.encryption=true",
		`listener.name.sasl_plaintext.plain.sasl.jaas.config=PlainLoginModule required user_admin="`+rig.Password+`";`,
		"sasl.oauthbearer.expected.issuer="+issuer, "sasl.oauthbearer.jwks.endpoint.url="+issuer+"/protocol/openid-connect/certs",
		"sasl.oauthbearer.expected.audience=kafka", "sasl.oauthbearer.groups.claim.name=groups", "sasl.oauthbearer.clock.skew.seconds=1",
		"admin.console.oidc.client.secret="+ssoSecret) {
		args = append(args, "--set", setting)
	}
	s.broker = run(t, s.address, rig.Binary(t), args...)
	client := rig.NewClient(t, s.address, kgo.SASL(plain.Auth{User: "admin", Pass: rig.Password}.AsMechanism()))
	rig.CreateTopics(t, client, rig.Topic{Name: "pay-in", Partitions: 1})
	for _, acls := range []*kadm.ACLBuilder{kadm.NewACLs().Allow("Group:payments").Topics("*").Groups("*").Clusters(),
		kadm.NewACLs().Allow("User:" + billingID).Topics("pay-in")} {
		done, err := kadm.NewClient(client).CreateACLs(t.Context(), acls.ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll))
		must(t, err)
		must(t, done[0].Err)
	}
	return s
}

// logIn opens the console in a new browser, and fills in Keycloak's form.
func (s keycloakSite) logIn(user string) *browser.Page {
	p := browser.Open(s.t, s.base+"/topics")
	p.Trust(s.issuer)
	p.Click("#sso")
	p.Type("#username", user)
	p.Type("#password", ssoSecret+browser.Enter)
	return p
}

// logInAlice logs in, and checks that the session outlives its first token.
func (s keycloakSite) logInAlice(principal string) *browser.Page {
	p := s.logIn("alice")
	p.Await("#user", principal)
	time.Sleep(tokenLifetime + 2*time.Second)
	p.Go(s.base + "/topics")
	p.Await("#display-name", "Alice Lee")
	p.Await("main", "pay-in")
	return p
}

// writeAsService writes a record as the service account.
func (s keycloakSite) writeAsService() error {
	client := rig.NewClient(s.t, s.address, kgo.SASL(oauth.Oauth(func(context.Context) (oauth.Auth, error) {
		token, err := serviceToken(s.issuer, "billing")
		return oauth.Auth{Token: token}, err
	})))
	ctx, cancel := context.WithTimeout(s.t.Context(), rig.Limit(time.Minute))
	defer cancel()
	return client.ProduceSync(ctx, &kgo.Record{Topic: "pay-in"}).FirstErr()
}

// denyContractors creates a DENY for a group while the service account is connected. The plan must contain `warning`.
func (s keycloakSite) denyContractors(p *browser.Page, warning string) {
	must(s.t, s.writeAsService())
	p.Go(s.base + "/change/create-acl?plan=1&user=Group:contractors&permission=deny&operation=all&resource=topic&name=pay-in")
	p.Await("main", warning)
	p.ClickText("button", "Create the ACLs")
	p.Await("#notice", "created")
}

func TestConsoleKeycloak(t *testing.T) {
	began, issuer := time.Now(), startKeycloak(t)
	t.Run("by default a DENY for a group refuses the service account", func(t *testing.T) {
		const service = "User:" + billingID + " (service-account-billing)"
		s := startKeycloakSite(t, issuer, "admin.console.oidc.client.id=console")
		p := s.logInAlice(aliceID)
		s.denyContractors(p, service)
		if err := s.writeAsService(); !errors.Is(err, kerr.TopicAuthorizationFailed) && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
			t.Errorf("the service account's write gives %v", err)
		}
		p.Go(s.base + "/")
		p.ClickText("summary", "warning")
		p.Await("main", service)
	})
	t.Run("an optional groups claim spares the service account", func(t *testing.T) {
		s := startKeycloakSite(t, issuer, "admin.console.oidc.client.id=console", "sasl.oauthbearer.groups.claim.optional=true",
			"admin.console.oidc.scopes=openid,profile,email")
		p := s.logInAlice(aliceID)
		s.denyContractors(p, "none would lose")
		must(t, s.writeAsService())
		p.Go(s.base + "/change/delete-topic?topic=pay-in")
		p.Type("input[name=typed]", "pay-in")
		p.ClickText("button", "Delete the topic")
		p.Await("main", "was deleted")
		p.Go(s.base + "/deleted")
		p.Await("main", "by User:"+aliceID+" (Alice Lee)")
		polling.Until(t, "the audit log names Alice", func() bool {
			log, _ := os.ReadFile(filepath.Join(filepath.Dir(s.broker.Log()), "data", "audit.log"))
			return strings.Contains(string(log), `"result":"done","principal":"User:`+aliceID+`","display_name":"Alice Lee"`)
		})
	})
	t.Run("ID tokens", func(t *testing.T) {
		s := startKeycloakSite(t, issuer, "admin.console.oidc.client.id=console-without-audience", "admin.console.oidc.use.id.token=true",
			"admin.console.oidc.required.claims=groups=payments", "sasl.oauthbearer.sub.claim.name=email")
		s.logInAlice("alice@example.com")
		s.logIn("bob").Await("[role=alert]", "has not verified")
		s.logIn("carol").Await("[role=alert]", "required claim")
	})
	rig.Record(t, rig.Result{Rounds: 3, Seconds: time.Since(began).Seconds(),
		What: "single sign-on in Chromium with Keycloak " + keycloakVersion + ": access tokens, ID tokens, renewals, a service account"})
}
