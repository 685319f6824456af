//go:build rig

package compat_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/quiet"
	"holdfast/tests/harness/rig"
)

// app is a program built on a client: it copies a topic (testdata/programs/README.md).
type app struct {
	client
	out func(in string) string // where it copies to; nil: where it is told
	// supervised: it ends when the broker that it asks dies while it gets its partitions, and
	// counts on being started again.
	supervised bool
	// ready is what it prints when it takes values. What comes while it still recovers its
	// tables, it may drop.
	ready string
	// allowed are the alarms that are true of the app.
	allowed []quiet.Allowance
}

// startsMax is how often a supervised app is started in one step.
const startsMax = 5

var apps = []app{
	{client: pythonApp("Quix Streams", "quixstreams"), supervised: true, allowed: []quiet.Allowance{withoutIdempotence}},
	{client: pythonApp("faust-streaming", "faust"), ready: "[^Worker]: Ready", allowed: []quiet.Allowance{withoutIdempotence}},
	{client: javaApp("Kafka Streams", "Streams"), allowed: []quiet.Allowance{withoutLeaving}},
	{client: javaApp("Spring's retry topics", "Retry")},
	{client: javaApp("Kafka Connect", "Chain"), allowed: []quiet.Allowance{withoutIdempotence}},
	{client: javaApp("MirrorMaker 2", "Mirror"), out: func(in string) string { return "source." + in },
		allowed: []quiet.Allowance{withoutIdempotence}},
}

func pythonApp(name, sub string) client {
	c := pythonClient(name, sub)
	c.dir = "programs/" + sub
	return c
}

func javaApp(name, class string) client {
	return client{
		name: name, dir: "programs/java", needs: []string{"java", "javac", "mvn"}, deps: []string{"pom.xml"},
		fetch: []string{"mvn", "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=libs"},
		build: []string{"sh", "-c", "javac -cp 'libs/*' -d classes *.java"},
		run:   []string{"java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx256m", "-cp", "classes:libs/*", class},
	}
}

// TestApps lets programs copy a topic: from the start, after a restart of their own, and
// while the brokers are killed in turn. Every value arrives.
func TestApps(t *testing.T) {
	for _, a := range apps {
		if a.chosen() {
			t.Run(a.name, func(t *testing.T) {
				t.Parallel()
				began, b := time.Now(), bench{client: a.client, version: a.version()}
				p := install(t, a.client)
				b.feature(t, "app copies, is restarted, and outlives its broker", func(t *testing.T) error { return a.copies(t, p) })
				rig.Record(t, rig.Result{What: a.name + " copies a topic, is restarted, and goes on while brokers are killed (kill -9): every value arrives" + onBrokers(),
					Seconds: time.Since(began).Seconds()})
			})
		}
	}
}

// version is that of the package which the app is about.
func (a app) version() string {
	if a.dir == "programs/debezium" {
		return pinned(filepath.Join(rig.Root(), "tests", "compat", "testdata", a.dir, "pom.xml"), `<debezium>([0-9.]+[0-9])`)
	}
	if a.dir != "programs/java" {
		return pinned(filepath.Join(rig.Root(), "tests", "compat", "testdata", a.dir, "requirements.txt"), `==([0-9.]+)`)
	}
	pom := filepath.Join(rig.Root(), "tests", "compat", "testdata", a.dir, "pom.xml")
	if a.run[len(a.run)-1] == "Retry" {
		return pinned(pom, `spring-kafka</artifactId><version>([0-9.]+)`)
	}
	return pinned(pom, `<kafka>([0-9.]+)`)
}

// copying is an app at work.
type copying struct {
	t       *testing.T
	app     app
	stand   *cluster.Cluster
	env     []string
	program program
	in, out string
	name    string // of the application and its group
	sent    int
	log     string
	watch   *quiet.Watcher
}

// place gives the app brokers of its own, and topics with four partitions. The caller must defer c.watch.End.
func (a app) place(t *testing.T, p program, set ...string) (*copying, error) {
	c := &copying{
		t: t, app: a, program: p, in: topicName("in"), out: topicName("out"), name: topicName("app"),
		log:   filepath.Join(rig.TempDir(t), "app.log"),
		stand: cluster.Run(t, cluster.Options{Target: rig.DefaultTarget(t), Brokers: brokers(), Dir: rig.TempDir(t), Set: set}),
	}
	c.watch = watchCluster(t, c.stand, a.allowed...)
	if a.out != nil {
		c.out = a.out(c.in)
	}
	topics := []rig.Topic{{Name: c.in, Partitions: 4, Replicas: rig.DefaultReplicas}}
	if a.out == nil {
		topics = append(topics, rig.Topic{Name: c.out, Partitions: 4, Replicas: rig.DefaultReplicas})
	}
	c.env = append(os.Environ(), "ADDR="+c.stand.Addr(), "IN="+c.in, "OUT="+c.out, "NAME="+c.name,
		"DIR="+filepath.Dir(c.log), fmt.Sprintf("PORT=%d", rig.FreePort(t)))
	return c, c.stand.CreateTopics(topics...)
}

func (a app) copies(t *testing.T, p program) error {
	c, err := a.place(t, p)
	if err != nil {
		return err
	}
	defer c.watch.End()
	for _, step := range []struct {
		what string
		do   func() error
	}{
		{"copy", func() error { return nil }},
		{"copy after a restart of the program", func() error { return nil }},
		{"copy while brokers are killed", func() error { return c.watch.Outage(c.killAll) }},
	} {
		if err := c.step(step.do); err != nil {
			return fmt.Errorf("%s: %w", step.what, err)
		}
	}
	return nil
}

// step starts the app, gives it values, does something to it, and waits until all have
// arrived.
func (c *copying) step(do func() error) error {
	stop, err := c.start()
	if err != nil {
		return err
	}
	defer stop()
	if err := c.write(30); err != nil {
		return err
	}
	if err := do(); err != nil {
		return err
	}
	if err := c.write(30); err != nil {
		return err
	}
	return c.arrived()
}

// start runs the app until stop, which ends it politely.
func (c *copying) start() (stop func(), err error) {
	earlier := c.printed(c.app.ready)
	cmd, err := c.run()
	if err != nil {
		return nil, err
	}
	over, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		c.attend(cmd, over)
	}()
	stop = func() {
		close(over)
		<-ended
	}
	for began := time.Now(); c.app.ready != "" && c.printed(c.app.ready) == earlier; time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > appPatience {
			stop()
			return nil, fmt.Errorf("it is not ready after %v; it printed: %s", appPatience, c.tail())
		}
	}
	return stop, nil
}

// attend waits for the end of the process, starts a supervised one again, and ends it when all
// is over.
func (c *copying) attend(cmd *exec.Cmd, over <-chan struct{}) {
	for n := 1; ; n++ {
		exited := make(chan struct{})
		go func(cmd *exec.Cmd) {
			_ = cmd.Wait()
			close(exited)
		}(cmd)
		select {
		case <-exited:
		case <-over:
			end(cmd, exited)
			return
		}
		if !c.app.supervised || n == startsMax {
			return
		}
		var err error
		if cmd, err = c.run(); err != nil {
			return
		}
	}
}

// run starts the process. What it prints goes to the log.
func (c *copying) run() (*exec.Cmd, error) {
	log, err := os.OpenFile(c.log, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(c.program.client.run[0], c.program.client.run[1:]...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = c.program.dir, c.env, log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	return cmd, errors.Join(cmd.Start(), log.Close())
}

// end asks the process to stop, and kills it if it does not.
func end(cmd *exec.Cmd, exited <-chan struct{}) {
	_ = cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-exited:
	case <-time.After(30 * time.Second):
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		<-exited
	}
}

// printed counts a text in the log.
func (c *copying) printed(text string) int {
	log, _ := os.ReadFile(c.log)
	return bytes.Count(log, []byte(text))
}

func (c *copying) tail() string {
	text, _ := os.ReadFile(c.log)
	return tail(string(text))
}

// killAll kills each broker once, while the app works.
func (c *copying) killAll() error {
	for _, n := range c.stand.Nodes {
		time.Sleep(2 * time.Second)
		n.Kill()
		time.Sleep(300 * time.Millisecond)
		if err := n.Start(); err != nil {
			return err
		}
	}
	return nil
}

func (c *copying) write(n int) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var records []*kgo.Record
	for range n {
		v := strconv.Itoa(c.sent)
		records = append(records, &kgo.Record{Topic: c.in, Key: []byte("k" + v), Value: []byte(v)})
		c.sent++
	}
	return rig.NewClient(c.t, c.stand.Addr()).ProduceSync(ctx, records...).FirstErr()
}

// appPatience lets a JVM start beside other suites.
const appPatience = 5 * time.Minute

// arrived waits until everything that was sent is in the other topic.
func (c *copying) arrived() error {
	ctx, cancel := context.WithTimeout(context.Background(), appPatience)
	defer cancel()
	cl, seen := rig.NewClient(c.t, c.stand.Addr(), kgo.ConsumeTopics(c.out), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())), map[string]bool{}
	for len(seen) < c.sent {
		fetches := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			return fmt.Errorf("%d of %d values arrived after %v; it printed: %s", len(seen), c.sent, appPatience, c.tail())
		}
		fetches.EachRecord(func(r *kgo.Record) { seen[string(r.Value)] = true })
	}
	return nil
}
