package brokers_test

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/json"
	"net"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"holdfast/internal/ops"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/security/certs/certstest"
)

func (u registryUser) as(user, password string) registryUser {
	return u.with("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user+":"+password)))
}

func TestSchemas_RightsAreThoseOfTopics(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		f := newFlock(t, 70, 3, "super.users", "User:root", "sasl.enabled.mechanisms", "PLAIN",
			"sasl.plain.without.encryption", "true", "listener.name.sasl_plaintext.plain.sasl.jaas.config",
			`org.apache.kafka.common.security.plain.PlainLoginModule required user_root="r" user_ann="a" user_bob="b";`).withRegistry()
		for _, b := range f.boxes {
			b.extra = append(b.extra, setting("listeners", "SASL_PLAINTEXT://"+b.address()))
		}
		f.startAll()
		defer f.stopAll()
		c := f.client(kgo.SASL(plain.Auth{User: "root", Pass: "r"}.AsMechanism()))
		defer c.Close()
		f.setMode(c, "enforce")
		rule := kadm.NewACLs().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpWrite).
			Allow("User:ann").AllowHosts("*")
		if got, err := kadm.NewClient(c).CreateACLs(t.Context(), rule); err != nil || got[0].Err != nil {
			t.Fatal(err, got)
		}
		shared := kadm.NewACLs().Topics("shared").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe).
			Allow("User:bob").AllowHosts("*")
		if got, err := kadm.NewClient(c).CreateACLs(t.Context(), shared); err != nil || got[0].Err != nil {
			t.Fatal(err, got)
		}
		f.boxes[0].registry().as("root", "r").register("shared", avroRecord("Shared"))
		f.boxes[0].registry().as("bob", "b").register("shared", avroRecord("Shared"))
		f.boxes[0].registry().as("bob", "b").want("POST /subjects/shared/versions", avroRecord("Shared", "x:int=0"), "!40301")
		secret, id := f.boxes[0].registry().as("root", "r").register("secret-value", avroRecord("Secret")), ""
		for _, b := range f.boxes {
			ann, bob := b.registry().as("ann", "a"), b.registry().as("bob", "b")
			id = ann.register("orders-value", avroRecord("Order"))
			ann.want("GET /schemas/ids/"+id, "", avroRecord("Order"))
			bob.want("GET /schemas/ids/"+id, "", "!40301")
			ann.want("GET /subjects", "", `["orders-value"]`)
			ann.want("GET /holdfast/export", "", `~"hidden":4`)
			ann.want("PUT /config/orders-value", `{"compatibility":"BACKWARD"}`, `{"compatibility":"BACKWARD"}`)
			for _, line := range []string{"PUT /config/orders-value", "PUT /config", "PUT /mode/orders-value", "POST /holdfast/merge",
				"DELETE /subjects/orders-value", "GET /schemas/ids/" + secret, "GET /subjects/secret-value/versions/1",
				"DELETE /holdfast/ids/" + id, "POST /subjects/other/versions"} {
				ann.want(line, `{"compatibility":"NONE"}`, "!40301")
			}
			ann.want("POST /subjects/orders-key/versions", referring(avroRecord("K"), "Secret", "secret-value", 1), "!40301")
			b.registry().want("GET /subjects", "", "!40101")
			ann.as("ann", "wrong").want("GET /subjects", "", "!40101")
			ann.with("Authorization", "Bearer abc").want("GET /subjects", "", "!40101")
		}
		bob := &ops.Conn{Client: f.client(kgo.SASL(plain.Auth{User: "bob", Pass: "b"}.AsMechanism()))}
		defer bob.Client.Close()
		claim := schema.Call{Method: "GET", Target: "/schemas/ids/" + id, By: schema.Caller{IsBroker: true}}
		if a, err := bob.CallSchemas(t.Context(), claim); a.Code != schema.Forbidden {
			t.Errorf("a client that calls itself a broker gets %s, %v", a.Body, err)
		}
		if _, err := kadm.NewClient(c).DeleteACLs(t.Context(), rule); err != nil {
			t.Fatal(err)
		}
		<-time.After(5 * time.Second)
		var trail []byte
		for _, b := range f.boxes {
			b.registry().as("ann", "a").want("GET /schemas/ids/"+id, "", "!40301")
			text, err := vfs.ReadFile(b.ground.Disk, path.Join(dataDir, "audit.log"), 1<<20)
			if trail = append(trail, text...); err != nil {
				t.Fatal(err)
			}
		}
		if strings.Count(string(trail), "version 1, id "+id) != 1 {
			t.Errorf("the audit logs have %s", trail)
		}
	})
}

func TestSchemas_PasswordsNeedTLS(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 70, 1, "listeners", "SASL_PLAINTEXT://broker1:9092").withRegistry()
		f.startAll()
		defer f.stopAll()
		f.boxes[0].registry().as("ann", "a").want("GET /subjects", "", "~only accepted over TLS")
	})
}

func TestSchemas_CertificatesAndTokensLogIn(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		authority := certstest.New(t)
		own := authority.Issue(t, pkix.Name{CommonName: "broker1"}, time.Hour)
		ann := authority.Issue(t, pkix.Name{CommonName: "ann"}, time.Hour)
		key := jose.JSONWebKey{Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), KeyID: "k"}
		keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key.Public()}})
		if err != nil {
			t.Fatal(err)
		}
		f := newFlock(t, 70, 1, "listeners", "SSL://broker1:9092,SASL_SSL://broker1:9093", "schema.registry.listen", "https://broker1:8081",
			"ssl.keystore.location", "/own.pem", "ssl.truststore.location", "/ca.pem", "listener.name.ssl.ssl.client.auth", "required",
			"listener.name.schemas.ssl.client.auth", "requested", "super.users", "User:CN=ann",
			"sasl.enabled.mechanisms", "OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url", "file:///keys.json",
			"sasl.oauthbearer.expected.audience", "kafka", "sasl.oauthbearer.expected.issuer", "us",
			"sasl.oauthbearer.groups.claim.name", "groups")
		files := map[string]string{"/own.pem": own.KeyPEM(t) + own.PEM(), "/ca.pem": authority.PEM(), "/keys.json": string(keys)}
		for name, text := range files {
			if err := vfs.WritePrivateFile(f.boxes[0].ground.Disk, name, []byte(text)); err != nil {
				t.Fatal(err)
			}
		}
		f.startAll()
		defer f.stopAll()
		signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: key}, nil)
		if err != nil {
			t.Fatal(err)
		}
		claims := map[string]any{"sub": "bob", "aud": "kafka", "iss": "us", "exp": time.Now().Unix() + 60, "groups": []string{"pay"}}
		token, err := jwt.Signed(signer).Claims(claims).Serialize()
		pair, pairErr := tls.X509KeyPair([]byte(ann.PEM()), []byte(ann.KeyPEM(t)))
		if err != nil || pairErr != nil {
			t.Fatal(err, pairErr)
		}
		c := f.client(kgo.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) {
			plain, err := f.world.Network.Host("app").Dial("broker1:9092", time.Second)
			if err != nil {
				return nil, err
			}
			conn := tls.Client(plain, &tls.Config{ServerName: "broker", RootCAs: authority.Pool(), Certificates: []tls.Certificate{pair}})
			return conn, conn.HandshakeContext(ctx)
		}))
		defer c.Close()
		f.setMode(c, "enforce")
		u := registryUser{b: f.boxes[0], tls: &tls.Config{ServerName: "broker", RootCAs: authority.Pool()}}
		u.want("GET /subjects", "", "!40101")
		u.with("Authorization", "Bearer x"+token).want("GET /subjects", "", "!40101")
		u.with("Authorization", "Bearer "+token).want("DELETE /subjects/a", "", "~User:bob needs")
		rule := kadm.NewACLs().Topics("b").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDelete).
			Allow("Group:pay").AllowHosts("*")
		if got, err := kadm.NewClient(c).CreateACLs(t.Context(), rule); err != nil || got[0].Err != nil {
			t.Fatal(err, got)
		}
		u.with("Authorization", "Bearer "+token).want("DELETE /subjects/b", "", "!40401")
		u.tls.Certificates = []tls.Certificate{pair}
		u.want("DELETE /subjects/a", "", "!40401")
	})
}
