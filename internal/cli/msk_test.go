package cli_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	signer "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops"
	"holdfast/tests/harness/brokertest"
)

const (
	mskRegion = "eu-west-1"
	iamModule = "sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required"
)

// iamKeys returns the credentials that the mock accepts for an access key ID. The ID "ROLE" also has a session
// token.
func iamKeys(id string) aws.Credentials {
	keys := aws.Credentials{AccessKeyID: id, SecretAccessKey: "sesame/" + id}
	if id == "ROLE" {
		keys.SessionToken = "a token+/="
	}
	return keys
}

// msk is a local fake cluster that accepts AWS_MSK_IAM authentication.
type msk struct {
	t       *testing.T
	address string
	last    atomic.Value // the access key ID of the latest successful login
}

func startMSK(t *testing.T) *msk {
	home := t.TempDir()
	// ignore this machine's AWS settings; the instance metadata service is disabled below
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	for name, value := range map[string]string{"AWS_EC2_METADATA_DISABLED": "true", "AWS_REGION": mskRegion,
		"AWS_CONFIG_FILE": filepath.Join(home, "config"), "AWS_SHARED_CREDENTIALS_FILE": filepath.Join(home, "credentials")} {
		t.Setenv(name, value)
	}
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	m := &msk{t: t, address: cluster.ListenAddrs()[0]}
	cluster.ControlKey(kmsg.SASLHandshake.Int16(), func(q kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		answer := q.ResponseKind().(*kmsg.SASLHandshakeResponse)
		if answer.SupportedMechanisms = []string{"AWS_MSK_IAM"}; q.(*kmsg.SASLHandshakeRequest).Mechanism != "AWS_MSK_IAM" {
			answer.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		}
		return answer, nil, true
	})
	cluster.ControlKey(kmsg.SASLAuthenticate.Int16(), func(q kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		answer := q.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		answer.SASLAuthBytes = []byte(`{"version":"2020_10_22","request-id":"1"}`)
		if err := m.check(q.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes); err != nil {
			answer.ErrorCode, answer.ErrorMessage = kerr.SaslAuthenticationFailed.Code, new(err.Error())
		}
		return answer, nil, true
	})
	return m
}

// check verifies a login by recomputing its signature with the AWS SDK's signer.
func (m *msk) check(login []byte) error {
	var said map[string]string
	if err := json.Unmarshal(login, &said); err != nil {
		return err
	}
	at, err := time.Parse("20060102T150405Z", said["x-amz-date"])
	if err != nil {
		return err
	}
	id, _, _ := strings.Cut(said["x-amz-credential"], "/")
	query := url.Values{"Action": {"kafka-cluster:Connect"}, "X-Amz-Expires": {said["x-amz-expires"]}}
	request := &http.Request{Method: http.MethodGet, URL: &url.URL{Scheme: "kafka", Host: "127.0.0.1", Path: "/", RawQuery: query.Encode()}}
	const emptyBody = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
	signed, _, err := signer.NewSigner().PresignHTTP(m.t.Context(), iamKeys(id), request, emptyBody, "kafka-cluster", mskRegion, at)
	if err != nil {
		return err
	}
	if len(said["x-amz-signature"]) != 64 || !strings.HasSuffix(signed, "X-Amz-Signature="+said["x-amz-signature"]) {
		return errors.New("the signature does not match")
	}
	m.last.Store(id)
	return nil
}

func writeKeys(t *testing.T, name, profile, id string) string {
	text := fmt.Sprintf("[%s]\naws_access_key_id=%s\naws_secret_access_key=%s\n", profile, id, iamKeys(id).SecretAccessKey)
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// startSTS starts a fake STS that lets the access key "VARIABLES" assume the role, given the correct external ID.
func startSTS(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		keys := iamKeys("ROLE")
		answer := fmt.Sprintf("<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>%s"+
			"</SecretAccessKey><SessionToken>%s</SessionToken><Expiration>2100-01-01T00:00:00Z</Expiration></Credentials>"+
			"</AssumeRoleResult></AssumeRoleResponse>", keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken)
		if r.FormValue("ExternalId") != "outside" || !strings.Contains(r.Header.Get("Authorization"), "Credential=VARIABLES/") {
			w.WriteHeader(http.StatusForbidden)
			answer = "<ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>"
		}
		if _, err := w.Write([]byte(answer)); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(server.Close)
	t.Setenv("AWS_ENDPOINT_URL_STS", server.URL)
}

func TestMSK_CommandsLogInWithKeysFromEachPlace(t *testing.T) {
	m := startMSK(t)
	startSTS(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "VARIABLES")
	t.Setenv("AWS_SECRET_ACCESS_KEY", iamKeys("VARIABLES").SecretAccessKey)
	writeKeys(t, os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), "team", "PROFILE")
	file := "aws.credentials.file=" + writeKeys(t, filepath.Join(t.TempDir(), "keys"), "default", "FILE")
	const role = iamModule + ` awsRoleArn="arn:aws:iam::111122223333:role/mirror"`
	for _, c := range []struct{ lines, as, refusal, region string }{
		{lines: "aws.access.key.id=FIXED\naws.secret.access.key=sesame/FIXED\n" + iamModule + ";", as: "FIXED"},
		{lines: "aws.access.key.id=ROLE\naws.secret.access.key=sesame/ROLE\naws.session.token=a token+/=", as: "ROLE"},
		{lines: file, as: "FILE"},
		{lines: "aws.credentials=environment", as: "VARIABLES"},
		{lines: iamModule + ";\nsasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler", as: "VARIABLES"},
		{lines: iamModule + ` awsProfileName="team" awsDebugCreds=true;`, as: "PROFILE"},
		{lines: role + ` awsRoleExternalId="outside" awsStsRegion="eu-west-1";`, as: "ROLE"},
		{lines: role + ";", refusal: "the role was refused with AccessDenied"},
		{lines: "aws.access.key.id=FIXED\naws.secret.access.key=sesame/other", refusal: "kafka-cluster:Connect"},
		{lines: file, region: "us-east-2", refusal: "the signature does not match"},
		{lines: file, region: "none", refusal: "set the variable AWS_REGION"},
		{lines: file + ".none", refusal: "read aws.credentials.file"},
		{lines: iamModule + ` awsProfileName="nobody";`, refusal: `no profile "nobody"`},
		{lines: "", refusal: "AWS_MSK_IAM needs keys"},
		{lines: "aws.access.key.id=FIXED", refusal: "needs both"},
		{lines: file + "\n" + role + ";", refusal: "come from one place"},
		{lines: iamModule + ` awsRoleSecretAccessKey="sesame/1";`, refusal: "IAMLoginModule takes"},
	} {
		m.last.Store("")
		t.Setenv("AWS_REGION", strings.TrimPrefix(cmp.Or(c.region, mskRegion), "none"))
		r := hf(t, "", "topic", "list", "-b", m.address, "-F",
			properties(t, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=AWS_MSK_IAM", c.lines))
		shown := r.out + r.err
		if m.last.Load() != c.as || (r.code == 0) != (c.as != "") || !strings.Contains(shown, cmp.Or(c.refusal, "orders")) ||
			strings.Contains(shown, "sesame") {
			t.Errorf("with %q, %q has logged in, and the command ends with %d:\n%s", c.lines, m.last.Load(), r.code, shown)
		}
	}
}

func TestMSK_ALinkCopiesWithItsKeys(t *testing.T) {
	m := startMSK(t)
	settings := []string{"super.users=User:ANONYMOUS"}
	for link, keys := range map[string]string{"old": writeKeys(t, filepath.Join(t.TempDir(), "keys"), "default", "LINK"),
		"keyless": filepath.Join(t.TempDir(), "none")} {
		for _, line := range []string{"bootstrap.servers=" + m.address, "security.protocol=SASL_PLAINTEXT", iamModule + ";",
			"aws.credentials.file=" + keys} {
			settings = append(settings, "mirror.link."+link+"."+line)
		}
	}
	hf(t, "paid\n", "produce", "orders", "-b", m.address).want(t, 0)
	p := startCluster(t, brokertest.LoopbackOptions{Set: settings})
	create := func(link string) error {
		_, err := ops.CallLink(t.Context(), &ops.Conn{Client: p.Client},
			mirrorcall.Call{Kind: mirrorcall.Create, Link: link, Topics: []string{"orders"}})
		return err
	}
	if err := create("keyless"); err == nil || mirrorsource.ErrorOf(err).Cause != mirrorsource.LoginRefused ||
		!strings.Contains(err.Error(), "none") {
		t.Errorf("without its file: %v", err)
	}
	if err := create("old"); err != nil {
		t.Fatal(err)
	}
	p.Await("the record is copied", func() bool { return strings.Contains(p.run("consume orders -o :end").out, "paid") })
	if m.last.Load() != "LINK" {
		t.Errorf("the link has logged in as %q", m.last.Load())
	}
}
