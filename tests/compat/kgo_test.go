//go:build rig

package compat_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

var kgoVerdict = regexp.MustCompile(`(?m)^--- (PASS|FAIL|SKIP): (\S+)`)

// TestKgoSuite runs the tests that franz-go has of its kgo package against the
// product; the source comes from the module cache. It belongs to the full runs.
func TestKgoSuite(t *testing.T) {
	if !tools.chosen() {
		t.Skip("belongs to full runs (HOLDFAST_RIG_FULL=1)")
	}
	const name, module = "franz-go's own kgo tests", "github.com/twmb/franz-go"
	out, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}} {{.Version}}", module).Output()
	if err != nil {
		t.Fatal(err)
	}
	source, version, _ := strings.Cut(strings.TrimSpace(string(out)), " ")
	version = strings.TrimPrefix(version, "v")
	dir, err := cacheDir("kgo-" + version)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := copyTree(source, dir); err != nil {
		t.Fatal(err)
	}
	pkg := filepath.Join(dir, "pkg", "kgo")
	overlay := patchKgo(t, pkg)
	build := exec.Command("go", "test", "-vet=off", "-overlay", overlay, "-c", "-o", filepath.Join(dir, "kgo.test"), ".")
	build.Dir = pkg
	if out, err := build.CombinedOutput(); err != nil {
		report(t, name, version, "suite", "not run", string(out))
		t.Fatalf("the suite does not build: %v\n%s", err, out)
	}
	suite := kgoSuite{name: name, version: version, dir: dir, login: startLogin(t), pattern: os.Getenv("HOLDFAST_COMPAT_KGO"), count: 1}
	suite.run(t, start(t, manyAttempts), "franz-go's own kgo tests"+onBrokers(), 0)
	if brokers() > 1 {
		b := start(t, append(quickGroups, manyAttempts)...) // for the same reason as the session timeouts in kgoPatches
		defer killInTurn(t, b.cluster, nil).stop()
		suite.run(t, b, fmt.Sprintf("the same while a broker is killed (kill -9) every %v%s", killEvery, onBrokers()), 5)
		if suite.pattern == "" || strings.Contains(suite.pattern, "Share") { // once, they would often end between two kills
			suite.pattern, suite.count = "^TestShareGroup", rig.Rounds(t, 6, 12)
			suite.run(t, b, fmt.Sprintf("its tests of share groups, %d times under those kills%s", suite.count, onBrokers()), 0)
		}
	}
}

// manyAttempts is for TestShareGroupETL, which fails if a record reaches the delivery limit. Four of its workers release or abandon
// what they get, and here each of them reads every partition.
const manyAttempts = "group.share.delivery.count.limit=10"

// kgoPatches change franz-go's tests, never the client: text goes behind the first after that follows within.
var kgoPatches = []struct{ file, within, after, text string }{
	// By default a join is retried for one session timeout, counted from its first send: one that has waited
	// so long for the other members is not retried at all when its coordinator is killed. A test's own option wins.
	{"helpers_test.go", "func testClientOpts(", "{\n", "opts = append([]Opt{RetryTimeout(2 * time.Minute)}, opts...)\n"},
	// Each new coordinator starts the sessions anew, and none stays longer than two kills, 20 s. With the tests' own session
	// timeout, also 20 s, a rebalance waits for ever for a member whose leaving was lost with a coordinator.
	{"group_test.go", "func (c *testConsumer) etl(", "SessionTimeout(sessTimeout),", " SessionTimeout(16 * time.Second),"},
	{"txn_test.go", "func (c *testConsumer) transact(", "SessionTimeout(20 * time.Second),", " SessionTimeout(16 * time.Second),"},
	// The client gives a request up when two lookups of its coordinator in a row are refused, as by a killed broker and by the
	// seed with the same address. After a timeout it goes on.
	{"group_test.go", "func (c *testConsumer) etl(", "SessionTimeout(sessTimeout),", " Dialer(refusedAsTimeout),"},
	{"txn_test.go", "func (c *testConsumer) transact(", "SessionTimeout(20 * time.Second),", " Dialer(refusedAsTimeout),"},
	// Each of the twelve subtests of the chains takes a place here, and gives it back only if the pattern lets it run.
	{"helpers_test.go", "var etlSem ", "chan struct{}, 4", ` + 12*min(1, strings.Count(strings.Join(os.Args, " "), "$/^"))`},
	// The test stops when it has records of two topics. Those of __consumer_offsets, which other tests write, must not count.
	{"consumer_test.go", "func Test848RegexBrokerResolves(", "len(ft.Records()) > 0", " && slices.Contains(want, ft.Topic)"},
}

// kgoDialer is a file that is added to franz-go's tests.
const kgoDialer = `package kgo

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"time"
)

func refusedAsTimeout(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: 10 * time.Second}).DialContext(ctx, network, address)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return nil, &net.OpError{Op: "dial", Net: network, Err: os.NewSyscallError("connect", syscall.ETIMEDOUT)}
	}
	return conn, err
}
`

// patchKgo returns a file for go's -overlay: another run may be building from the same copy of the source.
func patchKgo(t *testing.T, pkg string) (overlay string) {
	t.Helper()
	dir := t.TempDir()
	dialer := filepath.Join(dir, "dialer.go")
	if err := os.WriteFile(dialer, []byte(kgoDialer), 0o644); err != nil {
		t.Fatal(err)
	}
	replace := map[string]string{filepath.Join(pkg, "refused_as_timeout_test.go"): dialer}
	for _, p := range kgoPatches {
		original, patched := filepath.Join(pkg, p.file), filepath.Join(dir, p.file)
		text, err := os.ReadFile(cmp.Or(replace[original], original))
		if err != nil {
			t.Fatal(err)
		}
		head, rest, _ := strings.Cut(string(text), p.within)
		middle, rest, found := strings.Cut(rest, p.after)
		if !found {
			t.Fatalf("%s has no %q after %q: see whether this version of franz-go needs the patch", original, p.after, p.within)
		}
		if err := os.WriteFile(patched, []byte(head+p.within+middle+p.after+p.text+rest), 0o644); err != nil {
			t.Fatal(err)
		}
		replace[original] = patched
	}
	overlay = filepath.Join(dir, "overlay.json")
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err := errors.Join(err, os.WriteFile(overlay, text, 0o644)); err != nil {
		t.Fatal(err)
	}
	return overlay
}

// kgoSuite is franz-go's suite, compiled.
type kgoSuite struct {
	name, version, dir string
	login              string // the address of a broker where clients log in
	pattern            string // of the tests to run; empty: all
	count              int    // of runs of each
}

// startLogin runs a broker for the tests of logins, which do without TLS.
func startLogin(t *testing.T) (addr string) {
	t.Helper()
	p := rig.NewPlace(t, rig.TempDir(t))
	p.Shared, p.Listeners = filepath.Join(filepath.Dir(p.DataDir), "shared"), "SASL_PLAINTEXT://"+p.Addr
	rig.RunBroker(t, rig.Holdfast{}, p)
	createUser(t, p)
	return p.Addr
}

// run reports what each test of the suite says. Those that fail because their client told
// them of a broker's death are tried again, at most retries times: none where none is killed.
func (s kgoSuite) run(t *testing.T, b broker, what string, retries int) {
	began := time.Now()
	text, err := s.once(b, s.pattern)
	verdicts, again := kgoVerdict.FindAllStringSubmatch(text, -1), 0
	for ; err != nil && toldOfDeath(text) && again < retries; again++ {
		verdicts = slices.DeleteFunc(verdicts, func(m []string) bool { return m[1] == "FAIL" })
		text, err = s.once(b, failedOf(text))
		verdicts = append(verdicts, kgoVerdict.FindAllStringSubmatch(text, -1)...)
	}
	passed := int64(0)
	for _, m := range verdicts {
		switch m[1] {
		case "PASS":
			passed++
			report(t, s.name, s.version, "suite "+m[2], "passed", "")
		case "SKIP":
			report(t, s.name, s.version, "suite "+m[2], "differs", "the client's test suite skips this test, which needs other "+
				"broker settings or features")
		default:
			report(t, s.name, s.version, "suite "+m[2], "failed", "see the test's output")
		}
	}
	if err != nil || passed == 0 {
		t.Errorf("%s: %v, %d passed\n%s", what, err, passed, kgoFailures(text))
		if err := os.WriteFile(filepath.Join(rig.TempDir(t), "kgo.log"), []byte(text), 0o644); err != nil {
			t.Error(err)
		}
	}
	result := rig.Result{What: what, Rounds: int(passed), Seconds: time.Since(began).Seconds()}
	if again > 0 {
		result.Figures = fmt.Sprintf("%d time(s) tried again: the client told its test that a broker had died", again)
	}
	rig.Record(t, result)
}

// once runs the tests that the pattern names, or all, and returns what they say.
func (s kgoSuite) once(b broker, pattern string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 11*time.Minute)
	defer cancel()
	run := exec.CommandContext(ctx, filepath.Join(s.dir, "kgo.test"), "-test.v", "-test.timeout", "10m", "-test.run", pattern,
		fmt.Sprint("-test.count=", s.count))
	run.Dir = filepath.Join(s.dir, "pkg", "kgo")
	seeds := b.addr
	if b.cluster != nil {
		seeds = b.cluster.Addr()
	}
	run.Env = append(os.Environ(), "KGO_SEEDS="+seeds, fmt.Sprintf("KGO_TEST_RF=%d", brokers()), "KGO_TEST_RECORDS=5000",
		"KGO_TEST_SCRAM_SEEDS="+s.login, "KGO_TEST_SCRAM="+rig.User+":"+rig.Password+":512")
	text, err := run.CombinedOutput()
	return string(text), err
}

var kgoFailure = regexp.MustCompile(`(?m)^ *--- FAIL: (\S+)`)

// failedOf is the pattern of the tests that failed. Where subtests failed, it has only these.
func failedOf(text string) string {
	var names []string
	for _, m := range kgoFailure.FindAllStringSubmatch(text, -1) {
		if !strings.Contains(text, "--- FAIL: "+m[1]+"/") || strings.Contains(m[1], "/") {
			names = append(names, "^"+strings.ReplaceAll(m[1], "/", "$/^")+"$")
		}
	}
	return strings.Join(names, "|")
}

// kgoDeath is all that a consumer of franz-go hands to whoever polls when its coordinator's
// process is gone, and the request that it had there may not be tried again: the one that asks
// for committed offsets, or one that has waited for longer than the client tries. Where the
// coordinator died between JoinGroup and SyncGroup, the next one knows neither the member nor
// its generation, as Apache Kafka's (TestCoordinatorsHeir). The consumer joins again by itself. The suite takes any such word for a failure.
var kgoDeath = regexp.MustCompile(`: poll got unexpected errs: \[(\{ 0 unable to join group session: ` +
	`(consumer group \w+ heartbeat has been failing for \d+ consecutive attempts, still retrying: )?` +
	`(unable to dial: [^{}]*|EOF|the broker connection has died[^{}]*|(UNKNOWN_MEMBER_ID|ILLEGAL_GENERATION): [^{}]*|` +
	`(read|write) tcp [^{}]*: (connection reset by peer|broken pipe))\} ?)+\]$`)

// kgoGaveUp is the end of a transaction at which the client has stopped looking for a coordinator that lives.
var kgoGaveUp = regexp.MustCompile(`: flush unexpected err: (unable to commit transaction offsets: )?unable to dial: `)

// kgoTalk are lines of the suite that are no failures.
var kgoTalk = []string{"FAILED TESTING", " completed in ", ": deleting ", "unable to delete group", "unable to delete topic",
	"KGO_TEST_", "writes succeeded", "writes failed", "broker still takes", "does not support", "got expected error"}

// toldOfDeath reports whether tests failed, and for nothing but kgoDeath and kgoGaveUp.
func toldOfDeath(text string) bool {
	told := false
	for line := range strings.Lines(text) {
		switch {
		case strings.Contains(line, "panic: "):
			return false
		case !strings.Contains(line, "_test.go:"), slices.ContainsFunc(kgoTalk, func(s string) bool { return strings.Contains(line, s) }):
		case kgoDeath.MatchString(strings.TrimSpace(line)), kgoGaveUp.MatchString(line):
			told = true
		default:
			return false
		}
	}
	return told && failedOf(text) != ""
}

// kgoFailures is what the suite says of the tests that failed, and its end.
func kgoFailures(text string) string {
	var failed []string
	for line := range strings.Lines(text) {
		said := strings.Contains(line, "_test.go:") && !strings.Contains(line, ": deleting ") && !strings.Contains(line, "does not support")
		if said || strings.Contains(line, "--- FAIL") {
			failed = append(failed, strings.TrimSpace(line))
		}
	}
	return strings.Join(failed[:min(len(failed), 60)], "\n") + "\n" + tail(text)
}

// TestToldOfDeath: only runs that failed for that word alone are tried again.
func TestToldOfDeath(t *testing.T) {
	const refused = "{ 0 unable to join group session: unable to dial: dial tcp 127.0.0.1:1: connect: connection refused}"
	const eof = "{ 0 unable to join group session: EOF}"
	polled := func(errs string) string {
		return "    helpers_test.go:978: poll got unexpected errs: [" + errs + "]\n"
	}
	word := polled(refused)
	const talk = "    helpers_test.go:921: FAILED TESTING -- NOT DELETING GROUP x\n    helpers_test.go:855: TestGroupETL/range completed in 15s\n"
	for text, want := range map[string]string{
		word + talk + "--- FAIL: TestGroupETL (1s)\n--- PASS: TestB (1s)\n":                           "^TestGroupETL$",
		polled(eof) + talk + "--- FAIL: TestGroupETL (1s)\n":                                          "^TestGroupETL$",
		polled(eof+" "+refused) + "--- FAIL: TestGroupETL (1s)\n":                                     "^TestGroupETL$",
		polled(eof+" {t 0 OFFSET_OUT_OF_RANGE: x}") + "--- FAIL: TestGroupETL (1s)\n":                 "",
		polled("{ 0 unable to join group session: UNKNOWN_MEMBER_ID: x}") + "--- FAIL: TestB (1s)\n":  "^TestB$",
		polled("{ 0 unable to join group session: ILLEGAL_GENERATION: x}") + "--- FAIL: TestB (1s)\n": "^TestB$",
		polled("{ 0 unable to join group session: FENCED_INSTANCE_ID: x}") + "--- FAIL: TestB (1s)\n": "",
		word + "--- FAIL: TestB (1s)\n    --- FAIL: TestB/range/848 (1s)\n":                           "^TestB$/^range$/^848$",
		"    h_test.go:9: flush unexpected err: unable to dial: x\n--- FAIL: TestB (1s)\n":            "^TestB$",
		"    h_test.go:9: flush unexpected err: INVALID_TXN_STATE: x\n--- FAIL: TestB (1s)\n":         "",
		talk + "--- FAIL: TestGroupETL (1s)\n":                                                        "",
		word + talk + "--- PASS: TestGroupETL (1s)\n":                                                 "",
		word + "    helpers_test.go:978: saw double offset t x p0o1\n--- FAIL: TestGroupETL (1s)\n":   "",
		word + "panic: invalid: consumed too much\n--- FAIL: TestGroupETL (1s)\n":                     "",
	} {
		got := ""
		if toldOfDeath(text) {
			got = failedOf(text)
		}
		if got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
