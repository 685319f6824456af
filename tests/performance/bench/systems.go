package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
)

// system is one subject of measurement: somebody's brokers, and how its topics
// are set.
type system struct {
	name     string
	title    string
	maker    maker             // whose brokers it uses
	binary   string            // of another build of Holdfast
	mode     string            // of a limit broker
	configs  map[string]string // of its topics
	retains  bool              // they have retention by size
	rows     []string          // the only rows that it runs in; none: all
	encrypts bool              // its brokers encrypt replication
	*cluster
}

// program identifies the brokers that systems share.
type program struct {
	maker    maker
	binary   string
	encrypts bool
}

func (s *system) program() program { return program{s.maker, s.binary, s.encrypts} }

// maker is whose brokers they are. Systems of one program share their processes,
// but for the limit brokers, which start anew for each measurement.
type maker int

const (
	holdfast maker = iota
	apacheKafka
	limitBroker
	otherBuild // of Holdfast
)

// cluster is the brokers behind a system while they run.
type cluster struct {
	dir   string
	addr  string // host:port of each, separated by commas
	tls   string // likewise, of listeners with TLS; not of the limit brokers
	pids  string // likewise
	admin string // the first one's; not of the limit brokers
	procs []*rig.Process

	dataDirs []string // not of the limit brokers
}

// add takes up a broker that was started.
func (c *cluster) add(addr string, proc *rig.Process) {
	c.procs = append(c.procs, proc)
	c.addr = strings.TrimPrefix(c.addr+","+addr, ",")
	c.pids = strings.TrimPrefix(c.pids+","+strconv.Itoa(proc.PID()), ",")
}

func (c *cluster) processIDs() (ids []int) {
	for _, p := range c.procs {
		ids = append(ids, p.PID())
	}
	return ids
}

// overTLS has a load reach the system with TLS.
func (s *system) overTLS(args []string) []string {
	return slices.Concat(args, []string{"-addr", s.tls, "-ca", rig.Authority()})
}

// withTopicCodec returns the system with that compression.type on its topics, unless the codec is empty.
func (s *system) withTopicCodec(codec string) *system {
	if codec == "" {
		return s
	}
	changed := *s
	changed.configs = map[string]string{"compression.type": codec}
	maps.Copy(changed.configs, s.configs)
	return &changed
}

// fatal ends the program where a function of the rigs would end a test.
type fatal struct{}

func (fatal) Helper() {}

func (fatal) Fatal(args ...any) { panic(fmt.Sprint(args...)) }

// field is every system of a run.
type field struct {
	o         options
	brokers   int // of each system
	dir       string
	kbench    string
	holdfast  string
	systems   []*system
	running   map[program]*cluster
	disks     disks
	diskLimit float64 // the MB/s that the local disk writes
	volumes   volumes
	notShown  []string
	warmed    string        // what became of the warm-up, as a sentence behind another
	levelled  bool          // Kafka has stopped getting faster
	warmTime  time.Duration // how long the warm-up took; 0 without one
	cache     *cacheLimit   // nil with -loopback
	tls       bool          // brokers get a listener with TLS, too
}

// everybody that is measured with the number of brokers, in the order of the table.
func everybody(brokers int) []*system {
	flushed := map[string]string{"flush.messages": "1"}
	all := []*system{
		{name: "holdfast", title: ourTitle, encrypts: true},
		{name: "kafka", title: kafkaTitle, maker: apacheKafka},
		{name: "kafkaf", title: kafkaFsyncTitle, maker: apacheKafka, configs: flushed},
	}
	limit := func(name, title, mode string, rows ...string) *system {
		name = fmt.Sprintf("l%d%s", brokers, name)
		return &system{name: name, title: fmt.Sprintf("limit broker (%s)", title), maker: limitBroker, mode: mode, rows: rows}
	}
	if brokers == 1 {
		return append(all, limit("", "page cache", "file"), limit("f", "fsync", "fsync"), limit("j", "journal", "journal"))
	}
	cached := &system{name: "cached", title: "Holdfast without fsync", encrypts: true,
		configs: map[string]string{"durability": "page-cache"}}
	trusted := &system{name: "trusted", title: trustedTitle, rows: []string{"cloud1m", "cloud16k100"}}
	allow := &system{name: "allow", title: "Holdfast with `acks.policy=allow`", encrypts: true, rows: []string{"acks1"},
		configs: map[string]string{"acks.policy": "allow"}}
	return append(slices.Insert(all, 1, trusted, cached, allow),
		&system{name: "kafkatls", title: kafkaTLSTitle, maker: apacheKafka, encrypts: true, rows: []string{"cloud1m"}},
		limit("", "page cache", "file"), limit("f", "fsync", "fsync"), limit("j", "journal", "journal", "prod16k1", "prod16k6", "sync32"))
}

// newField builds the load generator and our broker, and fetches the peers.
func newField(dir string, o options, brokers int) (*field, error) {
	f := &field{o: o, brokers: brokers, dir: dir, running: map[program]*cluster{}}
	if err := f.buildKbench(); err != nil {
		return nil, err
	}
	if f.holdfast = os.Getenv("HOLDFAST_RIG_BINARY"); f.holdfast == "" {
		var err error
		if f.holdfast, err = rig.Build("./cmd/holdfast", ""); err != nil {
			return nil, err
		}
	}
	_, missing := rig.KafkaClasspath()
	for _, s := range everybody(brokers) {
		switch {
		case len(o.systems) > 0 && !slices.Contains(o.systems, s.name):
		case s.maker == apacheKafka && missing != nil:
			f.notShown = append(f.notShown, s.title+": "+missing.Error())
		default:
			f.systems = append(f.systems, s)
		}
	}
	f.systems = append(f.systems, otherBuilds(o.beside)...)
	return f, nil
}

// otherBuilds returns one system for each binary of the flag -beside.
func otherBuilds(binaries []string) (systems []*system) {
	for i, binary := range binaries {
		systems = append(systems, &system{name: fmt.Sprint("beside", i+1), title: "Holdfast, " + filepath.Base(binary),
			maker: otherBuild, binary: binary, encrypts: true})
	}
	return systems
}

// runnable leaves out the rows whose client is not installed, and has the report say so.
func (f *field) runnable(rows []row) []row {
	return slices.DeleteFunc(rows, func(r row) bool {
		if r.client == nil {
			return false
		}
		err := r.client.missing()
		if err != nil && !slices.Contains(f.notShown, r.client.title+": "+err.Error()) {
			f.notShown = append(f.notShown, r.client.title+": "+err.Error())
		}
		return err != nil
	})
}

// buildKbench compiles the load generator, which is a module of its own.
func (f *field) buildKbench() error {
	if f.kbench = f.o.kbench; f.kbench != "" {
		return nil
	}
	f.kbench = filepath.Join(f.dir, "kbench")
	cmd := exec.Command("go", "build", "-o", f.kbench, ".")
	cmd.Dir = filepath.Join(rig.Root(), "tests", "performance", "bench", "kbench")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build kbench: %w\n%s", err, out)
	}
	return nil
}

// start starts the brokers that live through all blocks.
func (f *field) start(ctx context.Context, rows []row) error {
	f.tls = true // The benchmarks that start their own brokers have run by now, without TLS.
	for _, s := range f.systems {
		if s.maker == limitBroker || !slices.ContainsFunc(rows, func(r row) bool { return r.measures(s) }) {
			continue
		}
		if s.cluster = f.running[s.program()]; s.cluster != nil {
			continue
		}
		f.freezeExcept(nil)
		c, err := f.launch(s, filepath.Join(f.dir, s.name), sustainedCheck, "max.connections=20000",
			fmt.Sprintf("transaction.state.log.replication.factor=%d", f.brokers),
			fmt.Sprintf("transaction.state.log.min.isr=%d", f.brokers/2+1))
		if err == nil {
			f.running[s.program()], s.cluster = c, c
			err = f.switchTo(ctx, s)
		}
		if err == nil {
			err = f.verifyEncryption(ctx, s)
		}
		if err != nil {
			return fmt.Errorf("start %s: %w", s.name, err)
		}
	}
	return nil
}

// launch starts the system's brokers on empty directories, with settings that both makers know, and
// waits for them.
func (f *field) launch(s *system, dir string, settings ...string) (*cluster, error) {
	settings = slices.Concat(settings, s.replicationSettings())
	if s.maker == apacheKafka {
		return f.launchKafka(dir, append(settings, kafkaTimeouts...))
	}
	// Deleted topics are purged at once, or those of earlier measurements would fill the disk.
	return f.launchBuild(cmp.Or(s.binary, f.holdfast), dir, append(settings, "topic.delete.retention.ms=0"))
}

// stop ends every process, by its id.
func (f *field) stop() {
	for _, c := range f.running {
		f.end(c)
	}
	f.volumes.remove()
}

// end throws the cluster away, with its data.
func (f *field) end(c *cluster) {
	for _, p := range c.procs {
		p.Kill()
	}
	_ = os.RemoveAll(c.dir)
}

func (f *field) launchBuild(binary, dir string, settings []string) (*cluster, error) {
	secret, err := writeSecret(dir)
	if err != nil {
		return nil, err
	}
	return f.launchPlaces(dir, rig.Holdfast{}, func(p rig.Place) (rig.Command, error) {
		p.Set = slices.Concat(p.Set, settings, []string{secret})
		return p.Server(binary), nil
	})
}

// launchKafka formats the directories, too, as a newcomer has to.
func (f *field) launchKafka(dir string, settings []string) (*cluster, error) {
	kafka := rig.ApacheKafka{Measured: true, Set: strings.Join(settings, "\n")}
	return f.launchPlaces(dir, kafka, kafka.Server)
}

// launchPlaces starts as many brokers as the field has and waits until they serve.
func (f *field) launchPlaces(dir string, target rig.Target, server func(rig.Place) (rig.Command, error)) (*cluster, error) {
	places, err := rig.ClusterOn(dir, slices.Repeat([]string{f.o.host()}, f.brokers))
	if err != nil {
		return nil, err
	}
	if f.brokers == 1 {
		places[0].ID, places[0].Members = 0, nil
	}
	if target == (rig.Holdfast{}) { // The console is measured without a login, which needs loopback.
		for i := range places {
			places[i].Admin = strings.Replace(places[i].Admin, isolatedHost, loopbackHost, 1)
		}
	}
	c := &cluster{dir: dir, admin: places[0].Admin}
	for i, p := range places {
		if f.volumes != nil {
			p.DataDir = filepath.Join(f.volumes[i].Path(), filepath.Base(dir))
		}
		c.dataDirs = append(c.dataDirs, p.DataDir)
		if f.tls {
			port, err := rig.FindPort()
			if err != nil {
				f.end(c)
				return nil, err
			}
			p.SSL = fmt.Sprintf("%s:%d", f.o.host(), port)
			p.Set = rig.Secure(fatal{}, p.SSL)
			c.tls = strings.TrimPrefix(c.tls+","+p.SSL, ",")
		}
		command, err := server(p)
		if err != nil {
			f.end(c)
			return nil, err
		}
		proc, err := rig.Start(command)
		if err != nil {
			f.end(c)
			return nil, err
		}
		c.add(p.Addr, proc)
	}
	for i, p := range places {
		if err := rig.WaitReady(target, p, c.procs[i], 5*time.Minute); err != nil {
			f.end(c)
			return nil, err
		}
	}
	return c, nil
}

// launchLimit starts a limit broker and its followers on empty directories.
func (f *field) launchLimit(s *system, partitions int) (*cluster, error) {
	c := &cluster{dir: filepath.Join(f.dir, s.name)}
	for i := f.brokers - 1; i >= 0; i-- { // the leader comes last, for it connects to the others
		port, err := rig.FindPort()
		if err != nil {
			f.end(c)
			return nil, err
		}
		addr := fmt.Sprintf("127.0.0.1:%d", port)
		args := []string{"broker", "-mode", s.mode, "-addr", addr, "-dir", filepath.Join(c.dir, strconv.Itoa(i)), "-parts", strconv.Itoa(partitions)}
		if s.retains {
			args = append(args, "-keep", strconv.Itoa(sustainedKeep))
		}
		if i > 0 {
			args = append(args, "-follower")
		} else if c.addr != "" {
			args = append(args, "-followers", c.addr)
		}
		proc, err := rig.Start(rig.Command{Path: f.kbench, Log: filepath.Join(c.dir, strconv.Itoa(i)+".log"), Args: args})
		if err != nil {
			f.end(c)
			return nil, err
		}
		c.add(addr, proc)
		// A follower takes one connection only: its word is all that can be asked for.
		for began := time.Now(); !strings.Contains(proc.Tail(1000), "ready"); time.Sleep(5 * time.Millisecond) {
			if !proc.Alive() || time.Since(began) > 20*time.Second {
				defer f.end(c)
				return nil, fmt.Errorf("limit broker at %s did not start: %s", addr, proc.Tail(1000))
			}
		}
		if i == 0 {
			c.addr = addr
		}
	}
	return c, nil
}

// order alternates: every other block runs the systems backwards.
func (f *field) order(block int) []*system {
	out := slices.Clone(f.systems)
	if block%2 == 1 {
		slices.Reverse(out)
	}
	return out
}

// load runs kbench against the system on a topic of its own, each of args after
// the other, and returns the last one's line.
func (f *field) load(ctx context.Context, s *system, topic string, partitions int, loads ...[]string) (line string, err error) {
	limit := max(f.o.sustain, f.o.lead+f.o.last) + 3*time.Minute
	if f.volumes != nil {
		limit = longestLoad(f.o) + readyMax
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if s.maker != limitBroker { // which have one topic, and that is theirs
		t := rig.Topic{Name: topic, Partitions: int32(partitions), Replicas: int16(f.brokers), Configs: s.configs}
		remove, err := s.makeTopic(ctx, t)
		if err != nil {
			return "", err
		}
		defer remove()
	}
	last := loads[len(loads)-1][0]
	if s.maker != limitBroker && (last == "prod" || last == "sync") { // The other loads would read these records.
		if err := s.awaitReplicas(ctx, topic, partitions); err != nil {
			return "", err
		}
	}
	if err := f.volumes.limit(); err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, f.volumes.release()) }()
	compiled, began := s.compilerSeconds(), time.Now()
	for _, args := range loads {
		if line, err = f.kbenchOn(ctx, s, topic, partitions, args); err != nil {
			return "", err
		}
	}
	if s.maker == limitBroker {
		return line, nil
	}
	if s.maker == apacheKafka {
		line += fmt.Sprintf(" %s=%.2f", compilerKey, max(0, s.compilerSeconds()-compiled)/time.Since(began).Seconds())
	}
	return line, s.checkInSync(ctx) // A smaller ISR would have made the load cheaper.
}

// kbenchOn runs one load on a topic that is there, and returns its line; also when ctx has ended it early.
func (f *field) kbenchOn(ctx context.Context, s *system, topic string, partitions int, args []string) (string, error) {
	where := []string{"-topic", topic, "-addr", s.addr, "-pids", s.pids, "-parts", strconv.Itoa(partitions),
		"-disks", strings.Join(f.disks, ",")}
	full := slices.Concat(args[:1], where, args[1:]) // what args says comes last, and counts
	cmd := exec.CommandContext(ctx, f.kbench, full...)
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(os.Interrupt) }, 10*time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("kbench %s: %w\n%s", strings.Join(full, " "), err, out)
	}
	return string(out), err
}

// makeTopic returns when the topic has leaders and full ISRs. The caller removes it, so that the disk does not fill.
func (s *system) makeTopic(ctx context.Context, t rig.Topic) (remove func(), err error) {
	cl, err := kgo.NewClient(rig.Options(s.addr)...)
	if err != nil {
		return nil, err
	}
	adm := kadm.NewClient(cl)
	if err = rig.CreateTopic(ctx, adm, t); err == nil {
		err = awaitLeaders(ctx, adm, t.Name)
	}
	if err == nil {
		err = await(ctx, s.checkInSync)
	}
	if err != nil {
		cl.Close()
		return nil, err
	}
	return func() {
		defer cl.Close()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		_, err := adm.DeleteTopics(ctx, t.Name)
		if err == nil {
			err = s.awaitPurge(ctx, t.Name)
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "delete %s on %s: %v\n", t.Name, s.name, err)
		}
	}, nil
}

func headless(p kadm.PartitionDetail) bool { return p.Err != nil || p.Leader < 0 }

// awaitLeaders returns when the broker serves the new topic: Apache Kafka's may need a
// second for that, and kbench gives up on a topic that is not there.
func awaitLeaders(ctx context.Context, adm *kadm.Client, topic string) error {
	for {
		topics, err := adm.ListTopics(ctx, topic)
		t := topics[topic]
		if err == nil && t.Err == nil && len(t.Partitions) > 0 && !slices.ContainsFunc(t.Partitions.Sorted(), headless) {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("topic %s has no leaders: %w", topic, errors.Join(err, t.Err, ctx.Err()))
		case <-time.After(20 * time.Millisecond):
		}
	}
}
