//go:build rig

package compat_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/tests/harness/quiet"
	"holdfast/tests/harness/rig"
)

// guideClient is a producer and a consumer of docs/guide/clients.md. The test takes their text from the page.
// The page's program in Go is tested in tests/manual/clients.
type guideClient struct {
	name               string
	library            client // library is the test client whose installed dependencies the programs use.
	producer, consumer string // producer and consumer are file names on the page.
	// dependency is the page's dependency line without the version. version finds the version in the library's dependency file.
	dependency, version string
	// processing is the start of the consumer's statement that processes a record. failure is a statement that fails.
	processing, failure string
	// prepare builds `file` in dir, with the dependencies that are installed in `installed`. It returns the command line.
	prepare func(t *testing.T, dir, installed, file string) []string
}

const (
	javaProcessing = "System.out.println("
	javaFailure    = `if (true) throw new IllegalStateException("planted failure"); `
)

var guideClients = []guideClient{
	{
		name: "java", library: clientCalled("Apache Kafka Java client"), producer: "OrderProducer.java", consumer: "OrderConsumer.java",
		dependency: "org.apache.kafka:kafka-clients:", version: `kafka-clients</artifactId><version>([0-9.]+)`,
		processing: javaProcessing, failure: javaFailure, prepare: prepareJava,
	},
	{
		name: "spring", library: javaApp("Spring", "Retry"), producer: "SpringProducer.java", consumer: "SpringConsumer.java",
		dependency: "org.springframework.kafka:spring-kafka:", version: `spring-kafka</artifactId><version>([0-9.]+)`,
		processing: javaProcessing, failure: javaFailure, prepare: prepareJava,
	},
	{
		name: "python", library: clientCalled("confluent-kafka (Python)"), producer: "producer.py", consumer: "consumer.py",
		dependency: "pip install confluent-kafka==", version: `confluent-kafka==([0-9.]+)`,
		processing: "print(", failure: `raise RuntimeError("planted failure"); `,
		prepare: func(_ *testing.T, _, installed, file string) []string {
			return []string{filepath.Join(installed, "venv/bin/python"), file}
		},
	},
	{
		name: "node", library: clientCalled("kafkajs"), producer: "producer.mjs", consumer: "consumer.mjs",
		dependency: "npm install kafkajs@", version: `"kafkajs": "([0-9.]+)"`,
		processing: "console.log(", failure: `throw new Error("planted failure"); `,
		prepare: func(t *testing.T, dir, installed, file string) []string {
			must(t, os.Symlink(filepath.Join(installed, "node_modules"), filepath.Join(dir, "node_modules")))
			return []string{"node", file}
		},
	},
}

func prepareJava(t *testing.T, dir, installed, file string) []string {
	path := dir + ":" + filepath.Join(installed, "libs", "*")
	javac := exec.CommandContext(t.Context(), "javac", "-J-XX:TieredStopAtLevel=1", "-cp", path, filepath.Join(dir, file))
	if said, err := javac.CombinedOutput(); err != nil {
		t.Fatalf("the guide's %s does not build: %v\n%s", file, err, said)
	}
	return []string{"java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx128m", "-cp", path, strings.TrimSuffix(file, ".java")}
}

// guideRun is one guideClient beside a broker of its own.
type guideRun struct {
	t               *testing.T
	client          guideClient
	page, installed string
	place           rig.Place
}

// command builds a file of the page. It changes only the broker's address, and the pairs of old and new text in `edits`.
func (r guideRun) command(file string, edits ...string) rig.Command {
	block := regexp.MustCompile("(?s)Save this as `" + regexp.QuoteMeta(file) + "`:\n\n```\\w+\n(.*?)```").FindStringSubmatch(r.page)
	if block == nil {
		r.t.Fatalf("the guide has no file %s", file)
	}
	text, dir := strings.NewReplacer(append(edits, "127.0.0.1:9092", r.place.Addr)...).Replace(block[1]), rig.TempDir(r.t)
	must(r.t, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o644))
	line := r.client.prepare(r.t, dir, r.installed, file)
	return rig.Command{Path: line[0], Args: line[1:], Dir: dir, Log: filepath.Join(dir, "program.log")}
}

func (r guideRun) start(c rig.Command) *rig.Process {
	p, err := rig.Start(c)
	must(r.t, err)
	r.t.Cleanup(p.Kill)
	return p
}

// exitStatus waits for the program to end.
func (r guideRun) exitStatus(p *rig.Process) int {
	status, err := p.WaitExit(time.Minute)
	if err != nil {
		r.t.Fatal(err)
	}
	return status
}

// interruptAfter waits until the program has printed `text`, presses Ctrl-C, and returns all output of the program.
func (r guideRun) interruptAfter(p *rig.Process, text string) string {
	ticks, timeout := time.Tick(50*time.Millisecond), time.After(2*time.Minute)
	for !strings.Contains(textOf(r.t, p.Log()), text) {
		select {
		case <-ticks:
		case <-timeout:
			r.t.Fatalf("the program has not printed %q:\n%s", text, p.Tail(2000))
		}
	}
	p.Signal(os.Interrupt)
	r.exitStatus(p)
	return textOf(r.t, p.Log())
}

func (r guideRun) holdfast(args ...string) {
	if said, err := r.place.Tool(r.t.Context(), rig.Binary(r.t), args...).CombinedOutput(); err != nil {
		r.t.Fatalf("holdfast %v: %v\n%s", args, err, said)
	}
}

// wantCommitted checks the offset of the group billing. A group without a committed offset counts as 0.
func (r guideRun) wantCommitted(want int64) {
	offsets, err := kadm.NewClient(rig.NewClient(r.t, r.place.Addr)).FetchOffsets(r.t.Context(), "billing")
	must(r.t, err)
	if got, _ := offsets.Lookup("orders", 0); max(got.At, 0) != want {
		r.t.Fatalf("the group has committed offset %d, want %d", got.At, want)
	}
}

// tooLarge matches each client's name for the error MESSAGE_TOO_LARGE.
var tooLarge = regexp.MustCompile(`RecordTooLargeException|TOO_LARGE`)

const refusalReason = "the test makes the topic refuse a record as too large"

// guideAlarms are true of the failures that the test plants.
var guideAlarms = []quiet.Allowance{
	withoutLeaving,
	{Source: quiet.Health, Codes: []string{"failed-sends"}, Matching: "topic orders: 1 send refused", Reason: refusalReason},
	{Source: quiet.Doctor, Codes: []string{"failed-sends"}, Matching: `1 send refused \(MESSAGE_TOO_LARGE\)`, Reason: refusalReason},
	{Source: quiet.Producers, Codes: []string{"refused"}, Matching: `: 1 record.*"orders", error code 10$`, Reason: refusalReason},
	// Java's producer also counts the failed send in its telemetry.
	{Source: quiet.Producers, Codes: []string{"reported"}, Matching: `: 1 record.*"orders"`, Reason: refusalReason},
}

func (r guideRun) check() {
	t, g := r.t, r.client
	// Only one record is refused: Java's producer would split and resend a small batch of several records without end.
	oneRecord := r.command(g.producer, `"tea", "milk", "coffee"`, `"tea"`)
	r.holdfast("topic", "create", "orders", "--set", "max.message.bytes=1")
	if p := r.start(oneRecord); r.exitStatus(p) == 0 || !tooLarge.MatchString(textOf(t, p.Log())) {
		t.Fatalf("the producer does not fail with the broker's refusal:\n%s", p.Tail(2000))
	}
	r.holdfast("topic", "alter", "orders", "--delete", "max.message.bytes")
	if p := r.start(r.command(g.producer)); r.exitStatus(p) != 0 {
		t.Fatalf("the producer has failed:\n%s", p.Tail(2000))
	}

	r.interruptAfter(r.start(r.command(g.consumer, g.processing, g.failure+g.processing)), "planted failure")
	r.wantCommitted(0)

	said := r.interruptAfter(r.start(r.command(g.consumer)), "ann=coffee\n")
	got := regexp.MustCompile(`(?m)^ann=.*`).FindAllString(said, -1)
	if want := []string{"ann=tea", "ann=milk", "ann=coffee"}; !slices.Equal(got, want) {
		t.Errorf("the consumer has printed %q, want %q", got, want)
	}
	r.wantCommitted(3)
}

// TestGuideClientsAreSafe checks that each producer fails if its records are refused, that each consumer commits nothing if its
// processing fails, and that the consumer otherwise prints and commits what the producer has sent.
func TestGuideClientsAreSafe(t *testing.T) {
	page := textOf(t, rig.Root(), "docs/guide/clients.md")
	for _, g := range guideClients {
		t.Run(g.name, func(t *testing.T) {
			version := pinned(filepath.Join(rig.Root(), "tests/compat/testdata", g.library.dir, g.library.deps[0]), g.version)
			if line := "`" + g.dependency + version + "`"; !strings.Contains(page, line) {
				t.Errorf("the guide does not name the tested dependency %s", line)
			}
			r := guideRun{t: t, client: g, page: page, installed: install(t, g.library).dir, place: rig.NewPlace(t, rig.TempDir(t))}
			r.place.Set = []string{"group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1"}
			rig.RunBroker(t, rig.Holdfast{}, r.place)
			defer quiet.Watch(t, []rig.Place{r.place}, guideAlarms...).End()
			r.check()
		})
	}
}
