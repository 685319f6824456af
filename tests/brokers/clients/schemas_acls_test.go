package clients_test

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
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func as(u fixture.RegistryClient, user, password string) fixture.RegistryClient {
	return u.With("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user+":"+password)))
}

func TestSchemas_RightsAreThoseOfTopics(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		f := fixture.WithRegistry(brokertest.New(t,
			brokertest.Options{Brokers: 3, Seed: 70, Settings: []string{"super.users", "User:root", "sasl.enabled.mechanisms", "PLAIN",
				"sasl.plain.without.encryption", "true", "listener.name.sasl_plaintext.plain.sasl.jaas.config",
				`org.apache.kafka.common.security.plain.PlainLoginModule required user_root="r" user_ann="a" user_bob="b";`}}))
		for _, b := range f.Brokers {
			b.Settings = append(b.Settings, brokertest.Setting("listeners", "SASL_PLAINTEXT://"+b.Address()))
		}
		f.StartAll()
		defer f.StopAll()
		c := f.Client(kgo.SASL(plain.Auth{User: "root", Pass: "r"}.AsMechanism()))
		defer c.Close()
		f.SetSecurityMode(c, "enforce")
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
		as(fixture.Registry(f.Brokers[0]), "root", "r").Register("shared", fixture.AvroRecord("Shared"))
		as(fixture.Registry(f.Brokers[0]), "bob", "b").Register("shared", fixture.AvroRecord("Shared"))
		as(fixture.Registry(f.Brokers[0]), "bob", "b").Want("POST /subjects/shared/versions", fixture.AvroRecord("Shared", "x:int=0"),
			"!40301")
		secret, id := as(fixture.Registry(f.Brokers[0]), "root", "r").Register("secret-value", fixture.AvroRecord("Secret")), ""
		for _, b := range f.Brokers {
			ann, bob := as(fixture.Registry(b), "ann", "a"), as(fixture.Registry(b), "bob", "b")
			id = ann.Register("orders-value", fixture.AvroRecord("Order"))
			ann.Want("GET /schemas/ids/"+id, "", fixture.AvroRecord("Order"))
			bob.Want("GET /schemas/ids/"+id, "", "!40301")
			ann.Want("GET /subjects", "", `["orders-value"]`)
			ann.Want("GET /holdfast/export", "", `~"hidden":4`)
			ann.Want("PUT /config/orders-value", `{"compatibility":"BACKWARD"}`, `{"compatibility":"BACKWARD"}`)
			for _, line := range []string{"PUT /config/orders-value", "PUT /config", "PUT /mode/orders-value", "POST /holdfast/merge",
				"DELETE /subjects/orders-value", "GET /schemas/ids/" + secret, "GET /subjects/secret-value/versions/1",
				"DELETE /holdfast/ids/" + id, "POST /subjects/other/versions"} {
				ann.Want(line, `{"compatibility":"NONE"}`, "!40301")
			}
			ann.Want("POST /subjects/orders-key/versions", fixture.WithReference(fixture.AvroRecord("K"), "Secret", "secret-value", 1),
				"!40301")
			fixture.Registry(b).Want("GET /subjects", "", "!40101")
			as(ann, "ann", "wrong").Want("GET /subjects", "", "!40101")
			ann.With("Authorization", "Bearer abc").Want("GET /subjects", "", "!40101")
		}
		bob := &ops.Conn{Client: f.Client(kgo.SASL(plain.Auth{User: "bob", Pass: "b"}.AsMechanism()))}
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
		for _, b := range f.Brokers {
			as(fixture.Registry(b), "ann", "a").Want("GET /schemas/ids/"+id, "", "!40301")
			text, err := vfs.ReadFile(b.Env.Disk, path.Join(brokertest.DataDir, "audit.log"), 1<<20)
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
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.WithRegistry(brokertest.New(t,
			brokertest.Options{Brokers: 1, Seed: 70, Settings: []string{"listeners", "SASL_PLAINTEXT://broker1:9092"}}))
		f.StartAll()
		defer f.StopAll()
		as(fixture.Registry(f.Brokers[0]), "ann", "a").Want("GET /subjects", "", "~only accepted over TLS")
	})
}

func TestSchemas_CertificatesAndTokensLogIn(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		authority := certstest.New(t)
		own := authority.Issue(t, pkix.Name{CommonName: "broker1"}, time.Hour)
		ann := authority.Issue(t, pkix.Name{CommonName: "ann"}, time.Hour)
		key := jose.JSONWebKey{Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), KeyID: "k"}
		keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key.Public()}})
		if err != nil {
			t.Fatal(err)
		}
		f := brokertest.New(t, brokertest.Options{Brokers: 1, Seed: 70,
			Settings: []string{"listeners", "SSL://broker1:9092,SASL_SSL://broker1:9093", "schema.registry.listen", "https://broker1:8081",
				"ssl.keystore.location", "/own.pem", "ssl.truststore.location", "/ca.pem", "listener.name.ssl.ssl.client.auth", "required",
				"listener.name.schemas.ssl.client.auth", "requested", "super.users", "User:CN=ann", "sasl.enabled.mechanisms",
				"OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url", "file:///keys.json", "sasl.oauthbearer.expected.audience",
				"kafka", "sasl.oauthbearer.expected.issuer", "us", "sasl.oauthbearer.groups.claim.name", "groups"}})
		files := map[string]string{"/own.pem": own.KeyPEM(t) + own.PEM(), "/ca.pem": authority.PEM(), "/keys.json": string(keys)}
		for name, text := range files {
			if err := vfs.WritePrivateFile(f.Brokers[0].Env.Disk, name, []byte(text)); err != nil {
				t.Fatal(err)
			}
		}
		f.StartAll()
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
		c := f.Client(kgo.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) {
			plain, err := f.World.Network.Host("app").Dial("broker1:9092", time.Second)
			if err != nil {
				return nil, err
			}
			conn := tls.Client(plain, &tls.Config{ServerName: "broker", RootCAs: authority.Pool(), Certificates: []tls.Certificate{pair}})
			return conn, conn.HandshakeContext(ctx)
		}))
		f.SetSecurityMode(c, "enforce")
		u := fixture.RegistryClient{Broker: f.Brokers[0], TLS: &tls.Config{ServerName: "broker", RootCAs: authority.Pool()}}
		u.Want("GET /subjects", "", "!40101")
		u.With("Authorization", "Bearer x"+token).Want("GET /subjects", "", "!40101")
		u.With("Authorization", "Bearer "+token).Want("DELETE /subjects/a", "", "~User:bob needs")
		rule := kadm.NewACLs().Topics("b").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDelete).
			Allow("Group:pay").AllowHosts("*")
		if got, err := kadm.NewClient(c).CreateACLs(t.Context(), rule); err != nil || got[0].Err != nil {
			t.Fatal(err, got)
		}
		u.With("Authorization", "Bearer "+token).Want("DELETE /subjects/b", "", "!40401")
		u.TLS.Certificates = []tls.Certificate{pair}
		u.Want("DELETE /subjects/a", "", "!40401")
	})
}
