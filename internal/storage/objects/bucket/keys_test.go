package bucket

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/awskeys"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/objectstest"
)

const (
	roleKey, roleToken, webToken = "the-role-key", "the-role-token", "the-web-token"
	roleAddress                  = "127.0.0.1:7000"
)

// roles mocks AWS STS and the container credentials endpoint. Its credentials last an hour.
type roles struct {
	requests atomic.Int32
	refuses  atomic.Bool
	outage   atomic.Pointer[http.HandlerFunc]
}

func (r *roles) ServeHTTP(p http.ResponseWriter, q *http.Request) {
	key, until := fmt.Sprint(roleKey, r.requests.Add(1)), time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	switch outage := r.outage.Load(); {
	case outage != nil:
		(*outage)(p, q)
	case r.refuses.Load() && q.URL.Path == "/container":
		reply(403, `{"code":"AccessDenied","message":"not `+webToken+`"}`, "Content-Type", "application/json")(p, q)
	case r.refuses.Load():
		reply(403, "<ErrorResponse><Error><Code>AccessDenied</Code><Message>not "+webToken+"</Message></Error></ErrorResponse>")(p, q)
	case q.URL.Path == "/container" && q.Header.Get("Authorization") == webToken:
		fmt.Fprintf(p, `{"AccessKeyId":%q,"SecretAccessKey":%q,"Token":%q,"Expiration":%q}`, key, secretKey, roleToken, until)
	case q.FormValue("WebIdentityToken") == webToken:
		fmt.Fprintf(p, "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>%s</AccessKeyId>"+
			"<SecretAccessKey>%s</SecretAccessKey><SessionToken>%s</SessionToken><Expiration>%s</Expiration></Credentials>"+
			"</AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>", key, secretKey, roleToken, until)
	default:
		p.WriteHeader(http.StatusBadRequest)
	}
}

// withRoles runs a test twice: with web identity credentials, as in a pod, and with a container credentials
// endpoint.
func withRoles(t *testing.T, test func(*testing.T, *world, *roles)) {
	token := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(token, []byte(webToken), 0o600))
	for name, variables := range map[string]map[string]string{
		"STS": {"AWS_WEB_IDENTITY_TOKEN_FILE": token, "AWS_ROLE_ARN": "arn:aws:iam::123456789012:role/backups",
			"AWS_ENDPOINT_URL_STS": "http://" + roleAddress},
		"container": {"AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://" + roleAddress + "/container",
			"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": token},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				for variable, value := range variables {
					t.Setenv(variable, value)
				}
				t.Setenv("AWS_REGION", "eu-north-1")
				r := &roles{}
				w.serve(roleAddress, &http.Server{Handler: r})
				test(t, w, r)
			})
		})
	}
}

func (w *world) fromEnvironment() objects.Store {
	w.settings.AccessKey, w.settings.SecretKey, w.settings.FromEnvironment = "", "", true
	return w.open()
}

// wantSignedWith sends a request and checks the access key, region and session token that it is signed with.
func (w *world) wantSignedWith(s objects.Store, key, region, token string) {
	w.t.Helper()
	w.seen()
	objectstest.Put(w.t, s, chunk, nil)
	h := w.seen()[0].Header
	if signed := h.Get("Authorization"); !strings.Contains(signed, "="+key+"/") || !strings.Contains(signed, "/"+region+"/") ||
		h.Get("X-Amz-Security-Token") != token {
		w.t.Errorf("got the headers %v, want key %s in %s with token %q", h, key, region, token)
	}
}

func TestRoleIsTakenAndRenewed(t *testing.T) {
	withRoles(t, func(t *testing.T, w *world, r *roles) {
		t.Setenv("AWS_ENDPOINT_URL_S3", "http://"+roleAddress) // must be ignored: only credentials and region are used
		s := w.fromEnvironment()
		if r.requests.Load() != 0 {
			t.Error("Open has asked for keys")
		}
		w.wantSignedWith(s, roleKey+"1", "eu-north-1", roleToken)
		time.Sleep(50 * time.Minute)
		w.wantSignedWith(s, roleKey+"1", "eu-north-1", roleToken)
		time.Sleep(8 * time.Minute)
		w.wantSignedWith(s, roleKey+"2", "eu-north-1", roleToken)

		w.fail(1, refuse(400, "InvalidToken", roleToken))
		fails(t, s.Put(t.Context(), chunk, nil), objects.Denied, "renew")
		w.settings.Region = "us-west-2"
		w.wantSignedWith(w.open(), roleKey+"3", "us-west-2", roleToken)
	})
}

func TestRoleIsRefused(t *testing.T) {
	withRoles(t, func(t *testing.T, w *world, r *roles) {
		r.refuses.Store(true)
		s := w.fromEnvironment()
		fails(t, s.Put(t.Context(), chunk, nil), objects.Denied, "refused with AccessDenied")
		r.refuses.Store(false)
		objectstest.Put(t, s, chunk, nil)
	})
}

func TestRoleKeysServeUntilTheyExpire(t *testing.T) {
	for name, outage := range map[string]http.HandlerFunc{
		"503":     reply(503, `{"code":"ServiceUnavailable"}`, "Content-Type", "application/json"),
		"502":     reply(502, "<html>Bad Gateway"),
		"429":     reply(429, ""),
		"a page":  reply(200, "<html><body>Maintenance</body></html>"),
		"a reset": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"silence": func(_ http.ResponseWriter, q *http.Request) { _ = q.ParseForm(); <-q.Context().Done() },
		"throttling": func(p http.ResponseWriter, q *http.Request) {
			if q.URL.Path == "/container" {
				reply(400, `{"code":"ThrottlingException"}`, "Content-Type", "application/json")(p, q)
				return
			}
			reply(400, "<ErrorResponse><Error><Code>Throttling</Code></Error></ErrorResponse>")(p, q)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRoles(t, func(t *testing.T, w *world, r *roles) {
				s := w.fromEnvironment()
				w.wantSignedWith(s, roleKey+"1", "eu-north-1", roleToken)
				r.outage.Store(&outage)
				time.Sleep(56 * time.Minute)
				began := time.Now()
				for range 20 {
					w.wantSignedWith(s, roleKey+"1", "eu-north-1", roleToken)
				}
				if took, asked := time.Since(began), r.requests.Load()-1; took > 2*time.Second || asked != 1 {
					t.Errorf("20 uploads took %v and %d renewals, want at most 2 s and one renewal", took, asked)
				}
				time.Sleep(3 * time.Minute)
				w.wantSignedWith(s, roleKey+"1", "eu-north-1", roleToken)
				time.Sleep(time.Minute)
				fails(t, s.Put(t.Context(), chunk, nil), objects.Unreachable, "the service that hands out the role")
				r.outage.Store(nil)
				objectstest.Put(t, s, chunk, nil)
			})
		})
	}
}

func TestByDefaultNoRoleIsAsked(t *testing.T) {
	withRoles(t, func(t *testing.T, w *world, r *roles) {
		s := w.open()
		w.wantSignedWith(s, accessKey, awskeys.DefaultRegion, "")
		w.fail(1, refuse(403, "InvalidAccessKeyId", ""))
		objectstest.Fails(t, s.Put(t.Context(), chunk, nil), objects.Denied)
		w.settings.AccessKey, w.settings.SecretKey = "", ""
		objectstest.Fails(t, w.open().Put(t.Context(), chunk, nil), objects.NoSettings)
		w.settings.CredentialsFile = "missing"
		objectstest.Fails(t, w.open().Put(t.Context(), chunk, nil), objects.NoSettings)
		if n := r.requests.Load(); n != 0 {
			t.Errorf("the mock of roles got %d requests", n)
		}
	})
}

func TestKeysInVariables(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		t.Setenv("AWS_ACCESS_KEY_ID", roleKey)
		t.Setenv("AWS_SECRET_ACCESS_KEY", secretKey)
		w.wantSignedWith(w.fromEnvironment(), roleKey, awskeys.DefaultRegion, "")
	})
}

func TestFileIsReadAgain(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.settings.AccessKey, w.settings.SecretKey, w.settings.CredentialsFile = "", "", "keys"
		write := func(text string) { must(t, vfs.WriteFile(w.disk, "keys", []byte(text))) }
		s := w.open()
		fails(t, s.Put(t.Context(), chunk, nil), objects.NoSettings, "archive.s3.credentials.file")
		write("[other]\naws_access_key_id=" + accessKey + "\naws_secret_access_key=" + secretKey)
		fails(t, s.Put(t.Context(), chunk, nil), objects.NoSettings, "[default]")
		write("# keys\r\n[default]\r\naws_access_key_id = one # new\r\naws_secret_access_key = a/b=\r\n[other]\r\naws_access_key_id=x\r\n")
		w.wantSignedWith(s, "one", awskeys.DefaultRegion, "")
		write("[default]\naws_access_key_id=two\naws_secret_access_key=s\naws_session_token=t==")
		w.wantSignedWith(s, "one", awskeys.DefaultRegion, "")
		time.Sleep(awskeys.FileLife)
		w.wantSignedWith(s, "two", awskeys.DefaultRegion, "t==")
	})
}

// certificateOf returns a self-signed certificate for the host, and its PEM encoding.
func certificateOf(t *testing.T, host string) (tls.Certificate, []byte) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	must(t, err)
	template := &x509.Certificate{DNSNames: []string{host}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	must(t, err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}
