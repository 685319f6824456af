package cli_test

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/internal/config"
)

// applyRig is a broker that requires SASL. All test passwords begin with "hunter", so that leaks into the output
// can be detected.
type applyRig struct {
	*testing.T
	addr, secret string
}

func newApplyRig(t *testing.T) applyRig {
	addr, secret := realBroker(t, config.Setting{Key: "listeners", Value: "SASL_PLAINTEXT://127.0.0.1:0"})
	return applyRig{t, addr, secret}
}

var gaps = regexp.MustCompile(`  +`)

func (x applyRig) run(input string, args ...string) result {
	x.Helper()
	c := newCall(input)
	c.env = []string{"HOLDFAST_BROKER_SECRET_FILE=" + x.secret, "HOLDFAST_BROKERS=" + x.addr, "BILLING_PASSWORD=hunter-env"}
	r := result{c.run(x.T, args...), gaps.ReplaceAllString(c.out.String(), " | "), c.err.String()}
	if strings.Contains(r.out+r.err, "hunter") {
		x.Errorf("a password is shown: %s%s", r.out, r.err)
	}
	return r
}

func (x applyRig) apply(file string, flags ...string) result {
	x.Helper()
	return x.run(file, append([]string{"user", "apply", "-f", "-"}, flags...)...)
}

func (x applyRig) state() string {
	logins := regexp.MustCompile(`,"logins":.*`) // They change when a client connects or disconnects.
	users := logins.ReplaceAllString(x.run("", "user", "list", "-O", "jsonl").out, "")
	return users + x.run("", "acl", "list").out + x.run("", "quota", "list").out
}

func (x applyRig) logsIn(user, password string) {
	x.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(x.addr), kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))
	if err != nil {
		x.Fatal(err)
	}
	defer cl.Close()
	if err := cl.Ping(x.Context()); err != nil {
		x.Errorf("%s: %v", user, err)
	}
}

func TestUserApply_TheFileOfTheGuide(t *testing.T) {
	guide, err := os.ReadFile("../../docs/guide/topics.md")
	if err != nil {
		t.Fatal(err)
	}
	_, file, _ := strings.Cut(string(guide), "```yaml\n")
	file, _, _ = strings.Cut(file, "```")
	x := newApplyRig(t)
	empty := x.state()
	x.apply(file, "--dry-run").want(t, 0, "user billing | would-create | deny read on topic orders-raw", "topic apply", "it is off")
	x.apply(file+"---\n{name: late, password_env: MISSING}").want(t, 2, "not set", "nothing was changed")
	x.apply(file+"---\n{name: late, password: '${P}'}").want(t, 2, "placeholder")
	if got := x.state(); got != empty {
		t.Fatalf("something was changed: %s", got)
	}
	x.apply(file).want(t, 0, "created | allow write on topic invoices from 10.0.0.0/8", "each user | created | request_percentage 50")
	x.run("hunter-env", "user", "alter", "billing", "--password-stdin", "--mechanism", "SCRAM-SHA-256,SCRAM-SHA-512").want(t, 0)
	x.logsIn("billing", "hunter-env")
	x.run("", "acl", "create", "other", "--allow", "read", "--topic", "t").want(t, 0)
	full := x.state()
	x.apply(file, "--prune").want(t, 0, "user billing | unchanged\neach user | unchanged\n", "--set-passwords")

	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("\ufeffhunter-file\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	less := "{name: billing, password_file: " + password + ", mechanisms: SCRAM-SHA-512, acls: [{allow: read, group: billing}]}"
	x.apply(less).want(t, 0, "unchanged", "have 6 ACLs")
	x.apply(less, "--prune").want(t, 2, "deny read on topic orders-raw", "--yes")
	x.apply(less, "--prune", "--dry-run", "-O", "json").want(t, 0, "would-delete")
	if got := x.state(); got != full {
		t.Fatalf("something was removed: %s", got)
	}
	x.logsIn("billing", "hunter-env")
	x.apply(less, "--set-passwords").want(t, 0, "altered | password for SCRAM-SHA-512 and SCRAM-SHA-256")
	x.logsIn("billing", "hunter-file")
	x.apply(less, "--prune", "--yes").want(t, 0, "deleted | consumer_byte_rate", "deleted | password for SCRAM-SHA-256")
	if got := x.state(); regexp.MustCompile(`orders|consumer_byte_rate|256`).MatchString(got) {
		t.Errorf("too little was removed: %s", got)
	} else {
		result{out: got}.want(t, 0, "other | read", "billing | read | group", "request_percentage")
	}
	x.apply("{name: billing, password: hunter, mechanisms: SCRAM-SHA-256}").want(t, 2, "--set-passwords")
}

func TestUserApply_SaysThatAUserWithoutAPasswordIsNotCreated(t *testing.T) {
	x := newApplyRig(t)
	const note = "a SCRAM password for 1 user, such as user ghost"
	x.apply("{name: ghost}").want(t, 0, "user ghost | absent", note)
	const withACL = "{name: ghost, acls: [{allow: read, topic: t}]}"
	x.apply(withACL).want(t, 0, "user ghost | created", note)
	x.apply(withACL).want(t, 0, "user ghost | unchanged", note)
	x.apply("{name: known, password: hunter}").want(t, 0, "created")
	if r := x.apply("{name: known}").want(t, 0, "user known | unchanged"); strings.Contains(r.err, "has a SCRAM password") {
		t.Errorf("a user with a password gets the note: %s", r.err)
	}
}

func TestUserApply_PasswordsOfStrimzi(t *testing.T) {
	user := func(name, more string) string {
		return "- {apiVersion: kafka.strimzi.io/v1beta2, kind: KafkaUser, metadata: {name: " + name + ", namespace: prod}, " +
			"spec: {authentication: {type: scram-sha-512" + more + "}}}\n"
	}
	secret := func(name, namespace, data string) string {
		return "- {apiVersion: v1, kind: Secret, metadata: {name: " + name + ", namespace: " + namespace + "}, " + data + "}\n"
	}
	const list = "apiVersion: v1\nkind: List\nitems:\n"
	users := list + user("moved", "") + user("named", ", password: {valueFrom: {secretKeyRef: {name: s, key: k}}}") + user("fresh", "")
	secrets := secret("moved", "prod", "data: {password: "+base64.StdEncoding.EncodeToString([]byte("hunter-1"))+"}") +
		secret("s", "test", "stringData: {k: hunter-wrong}") + secret("s", "prod", "stringData: {k: hunter-2}")
	x, dir := newApplyRig(t), filepath.Join(t.TempDir(), "secrets")
	x.apply(users, "--secrets", dir).want(t, 2, `Secret "s", which is missing`)
	x.apply(users+secrets).want(t, 2, "the new user has no password")
	x.apply(list+user("../up", ""), "--secrets", dir).want(t, 2, "not the name")
	x.apply(users+secrets, "--secrets", dir, "--dry-run").want(t, 0, "would-create")
	if _, err := os.Stat(dir); err == nil {
		t.Error("a password was written")
	}
	r := x.apply(users+secrets, "--secrets", dir).want(t, 0, "user fresh | created | password for SCRAM-SHA-512, random, in ")
	file := filepath.Join(dir, "fresh", "password")
	drawn, err := os.ReadFile(file)
	if info, _ := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 || strings.Contains(r.out+r.err, string(drawn)) {
		t.Fatalf("the password is missing, or others can read it: %v", err)
	}
	x.apply(users).want(t, 0, "user moved | unchanged\nuser named | unchanged\nuser fresh | unchanged\n")
	x.apply(users+secrets, "--secrets", dir, "--set-passwords").want(t, 0, "user fresh | altered")
	for name, password := range map[string]string{"moved": "hunter-1", "named": "hunter-2", "fresh": string(drawn)} {
		x.logsIn(name, password)
	}
}

func TestUserApply_NeedsAnAdministrator(t *testing.T) {
	addr, secret := realBroker(t)
	admin, stranger := applyRig{t, addr, secret}, applyRig{t, addr, secret + "-missing"}
	before := admin.state()
	stranger.apply("{name: u, acls: [{allow: read, topic: a}], quotas: {request_percentage: 1}}").want(t, 1, "Log in as an administrator")
	if got := admin.state(); got != before {
		t.Errorf("something was changed: %s", got)
	}
}

// If a user's deny ACL is rejected, `user apply` must create neither the user's allow ACLs nor the password.
func TestUserApply_StopsAtARefusal(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.ControlKey(int16(kmsg.CreateACLs), func(q kmsg.Request) (kmsg.Response, error, bool) {
		answer := q.ResponseKind().(*kmsg.CreateACLsResponse)
		answer.Results = []kmsg.CreateACLsResponseResult{{ErrorCode: kerr.PolicyViolation.Code}}
		return answer, nil, true
	})
	x := applyRig{t, c.ListenAddrs()[0], filepath.Join(t.TempDir(), "none")}
	before := x.state()
	x.apply("{name: u, password: hunter, acls: [{allow: read, topic: '*'}, {deny: read, topic: a}]}").
		want(t, 1, "failed | deny read", "skipped | allow read", "skipped | password", "POLICY_VIOLATION")
	if got := x.state(); got != before {
		t.Errorf("it went on: %s", got)
	}
}

func TestUserApply_SaysThatItHasLockedItselfOut(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.ControlKey(int16(kmsg.CreateACLs), func(q kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		answer := q.ResponseKind().(*kmsg.CreateACLsResponse)
		answer.Results = make([]kmsg.CreateACLsResponseResult, 1)
		if q.(*kmsg.CreateACLsRequest).Creations[0].PermissionType == kmsg.ACLPermissionTypeAllow {
			answer.Results[0].ErrorCode = kerr.ClusterAuthorizationFailed.Code
		}
		return answer, nil, true
	})
	x := applyRig{t, c.ListenAddrs()[0], filepath.Join(t.TempDir(), "none")}
	x.apply("{name: '*', acls: [{deny: all, cluster: true}, {allow: read, topic: a}]}").want(t, 1, "removed this login's own permissions")
}
