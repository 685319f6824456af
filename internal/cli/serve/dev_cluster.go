package serve

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cli/locks"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/security/client"
)

// The bounds of dev.
const (
	// devReadyMax is how long the brokers may take until each knows all of them.
	devReadyMax = time.Minute
	// devLook is how often dev looks whether a broker is there.
	devLook = 25 * time.Millisecond
	// devStopMax is how long dev waits for the brokers' clean end.
	devStopMax = 40 * time.Second
)

// devBroker is one process of dev.
type devBroker struct {
	ID       int    `json:"id"`
	PID      int    `json:"pid"`
	Listener string `json:"listener"`
	Admin    string `json:"admin,omitempty"`
	Dir      string `json:"dir"`
	// Command brings the broker back, pasted into a shell.
	Command string `json:"command"`

	schemas string // where its schema registry listens; empty: nowhere
	args    []string
	cmd     *exec.Cmd
	said    *prefixWriter
	down    bool // it is not there, whoever started it
	ours    bool // the process that runs is our child
}

// devEvent is what dev tells a program: one object a line.
type devEvent struct {
	Event      string       `json:"event"` // ready, died, back, stopped
	Brokers    []*devBroker `json:"brokers,omitempty"`
	Retired    []*devBroker `json:"decommissioned,omitempty"` // they do not run
	TookMillis int64        `json:"took_ms,omitempty"`
	// Memory is what the brokers and dev have in memory, in bytes; 0 where the system
	// does not tell.
	Memory int64 `json:"memory_bytes,omitempty"`
	// Single are topics with one copy, made when there was one broker.
	Single  []string    `json:"single_copy_topics,omitempty"`
	Clients *devClients `json:"clients,omitempty"` // of --secure
	Broker  int         `json:"broker,omitempty"`
	PID     int         `json:"pid,omitempty"`
	Status  string      `json:"status,omitempty"`  // how it ended
	Command string      `json:"command,omitempty"` // that brings it back
	// Registry is the schema.registry.url of clients. NoRegistry is why dev has not taken the usual port.
	Registry   string `json:"schema_registry,omitempty"`
	NoRegistry string `json:"no_schema_registry,omitempty"`
	// Store is the directory of --tiered.
	Store string `json:"store,omitempty"`
}

// devCluster is the brokers of one terminal.
type devCluster struct {
	secured  ops.Secured  // how this process asks its brokers
	security *devSecurity // nil without --secure
	registry devRegistry
	a        *app
	first    *config.Broker // as it was configured; the others are like it
	brokers  []*devBroker
	retired  []*devBroker    // decommissioned, and not among brokers
	ended    chan *devBroker // a child that has ended
}

// serveCluster runs several brokers, each a process of its own, until a signal.
func (a *app) serveCluster(ctx context.Context, o serverOptions) error {
	if err := locks.UnixOnly("a broker"); err != nil {
		return err
	}
	if a.Format != command.FormatText && a.Format != command.FormatJSON && a.Format != command.FormatJSONL {
		return failure.Usagef("-O %s: dev prints text or json", a.Format)
	}
	var security *devSecurity
	if o.secure {
		var err error
		if security, err = a.secureDev(&o); err != nil {
			return err
		}
	}
	store, err := a.useDevStore(&o)
	if err != nil {
		return err
	}
	schemas := a.claimRegistry(&o)
	defer schemas.close()
	d, err := a.planCluster(o, security)
	if err != nil {
		return err
	}
	d.registry = schemas
	if err := d.portsAreFree(); err != nil {
		return err
	}
	a.Streams.Interrupts() // a signal must not leave the brokers without us
	a.reapOrphans(ctx)
	begun := a.Streams.Clock.Now()
	for _, b := range d.brokers {
		if err := d.launch(ctx, b); err != nil {
			return errors.Join(err, d.stop())
		}
	}
	if err := d.begin(ctx); err != nil {
		return errors.Join(err, d.stop())
	}
	if store != "" {
		if err := d.beginArchive(ctx); err != nil {
			return errors.Join(fmt.Errorf("begin an archive in %s: %w", store, err), d.stop())
		}
	}
	d.remember(ctx)
	ready := devEvent{Event: "ready", Brokers: d.brokers, TookMillis: a.Streams.Clock.Since(begun).Milliseconds(), Memory: d.memory(), Single: d.single(ctx)}
	ready.Retired, ready.Registry, ready.NoRegistry, ready.Store = d.retired, d.openRegistry(), schemas.whyOff, store
	if security != nil {
		ready.Clients = security.clients()
	}
	if err := d.tell(ready); err != nil {
		return errors.Join(err, d.stop())
	}
	return d.watch(ctx)
}

// planCluster decides where each broker lives: ports and directories are those of
// one broker, counted on.
func (a *app) planCluster(o serverOptions, security *devSecurity) (*devCluster, error) {
	if o.brokers > connect.DevBrokersMax {
		return nil, failure.Usagef("--brokers %d: at most %d brokers can run on one machine", o.brokers, connect.DevBrokersMax)
	}
	if o.logFormat != "text" {
		return nil, failure.Usagef("--log-format %s: several brokers log as text only; use --brokers 1 for other formats", o.logFormat)
	}
	var err error
	if o.dataDir == "" && !a.saysDataDir(o) {
		if o.dataDir, err = a.userDataDir(); err != nil {
			return nil, err
		}
	}
	first, warnings, err := a.brokerConfig(o)
	for _, w := range warnings {
		a.Talk("warning: %s: %s", w.Key, w.Text)
	}
	if err != nil {
		return nil, err
	}
	if len(first.Listeners) != 1 {
		return nil, failure.Usagef("--brokers %d: several brokers can have only one listener each; %d are configured", o.brokers, len(first.Listeners))
	}
	if l := first.Listeners[0]; l.Advertised != l.Bind {
		return nil, failure.Usagef("%s would be advertised as %s: several brokers must listen on the address that clients connect to, such as PLAINTEXT://%s; with --brokers 1 any listener works", l, l.Advertised, ops.DefaultBroker)
	}
	if first.DataDir, err = filepath.Abs(first.DataDir); err != nil {
		return nil, err
	}
	o.brokers = a.countBrokers(o, first)
	d := &devCluster{a: a, security: security, first: first, ended: make(chan *devBroker, o.brokers)}
	for i := range o.brokers {
		b, err := a.planBroker(first, i)
		if err != nil {
			return nil, err
		}
		if b.schemas, err = d.planSchemas(); err != nil {
			return nil, err
		}
		d.brokers = append(d.brokers, b)
	}
	d.giveArguments(o)
	return d, nil
}

// planBroker is the i-th broker beside the first one.
func (a *app) planBroker(first *config.Broker, i int) (*devBroker, error) {
	id, dir := devBrokerAt(first, i)
	b := &devBroker{ID: id, Dir: dir}
	bind := first.Listeners[0].Bind
	listener, err := countOn(bind.Host, int(bind.Port), i)
	if err != nil {
		return nil, err
	}
	b.Listener = listener
	if first.AdminListen == "" {
		return b, nil
	}
	host, port, err := net.SplitHostPort(first.AdminListen)
	if err != nil {
		return nil, failure.Usagef("--admin-listen %s: %v", first.AdminListen, err)
	}
	n, err := strconv.Atoi(port)
	if err != nil {
		return nil, failure.Usagef("--admin-listen %s: expected a port", first.AdminListen)
	}
	b.Admin, err = countOn(host, n, i)
	return b, err
}

// countOn is the i-th address after host:port. Port 0 is any that is free now.
func countOn(host string, port, i int) (string, error) {
	if port > 0 {
		return net.JoinHostPort(host, strconv.Itoa(port+i)), nil
	}
	l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return "", err
	}
	defer l.Close()
	return l.Addr().String(), nil
}

// portsAreFree refuses addresses on which somebody listens: the answers of the brokers of
// another terminal would pass for those of ours.
func (d *devCluster) portsAreFree() error {
	for _, b := range d.brokers {
		for _, address := range []string{b.Listener, b.Admin} {
			if address == "" {
				continue
			}
			l, err := listenExclusive(address)
			if errors.Is(err, syscall.EADDRINUSE) {
				return fmt.Errorf("%s is in use, perhaps by brokers that are already running (see `%s`): "+
					"stop them, or choose other ports with --listeners and --admin-listen",
					address, shell.Program(d.a.Called(), "cluster info").With("-b", b.Listener))
			}
			if err != nil {
				return fmt.Errorf("broker %d: %w", b.ID, err)
			}
			l.Close()
		}
	}
	return nil
}

// giveArguments writes the command line of every broker: they differ in id,
// directory and addresses only.
func (d *devCluster) giveArguments(o serverOptions) {
	var all []string
	for _, b := range d.brokers {
		all = append(all, b.Listener)
	}
	talk := "--quiet"
	if o.verbose {
		talk = "--verbose"
	}
	scheme := client.Plaintext
	if d.security != nil {
		scheme = client.SASLSSL
	}
	for _, b := range d.brokers {
		admin := b.Admin
		switch {
		case admin == "":
			admin = "none"
		case d.first.AdminTLS != nil:
			admin = adminScheme(d.first) + admin
		}
		b.args = []string{"server", "--node-id", strconv.Itoa(b.ID), "--data-dir", b.Dir, "--listeners", scheme + "://" + b.Listener,
			"--admin-listen", admin, "--bootstrap", strings.Join(all, ","), talk,
			"--set", "admin.console=" + cmp.Or(d.first.AdminConsole, "off"),
			"--set", fmt.Sprintf("auto.create.topics.enable=%v", d.first.AutoCreateTopics),
			"--set", fmt.Sprintf("group.initial.rebalance.delay.ms=%d", d.first.InitialRebalanceDelay.Milliseconds())}
		if o.file != "" {
			b.args = append(b.args, "--config", o.file)
		}
		for _, kv := range o.set {
			if b.schemas == "" || !strings.HasPrefix(kv, config.SchemasListenKey+"=") {
				b.args = append(b.args, "--set", kv)
			}
		}
		if b.schemas != "" {
			b.args = append(b.args, "--set", config.SchemasListenKey+"="+schemasURL(d.first, b.schemas))
		}
		words := []string{shell.Word(d.a.Called())}
		for _, w := range b.args {
			words = append(words, shell.Word(schemalookup.Show(w))) // the registry's login stays out of logs
		}
		b.Command = strings.Join(words, " ")
	}
}

// launch starts the process of a broker.
func (d *devCluster) launch(ctx context.Context, b *devBroker) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	b.cmd = exec.CommandContext(context.WithoutCancel(ctx), self, b.args...)
	b.cmd.Args = append(b.cmd.Args, "--"+childFlag)
	b.cmd.Env = d.a.Streams.Env
	brokersEnd, ownEnd, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("create a pipe for broker %d: %w", b.ID, err)
	}
	defer brokersEnd.Close()
	tieToDev(b.cmd, brokersEnd)
	b.said = &prefixWriter{prefix: fmt.Sprintf("broker %d: ", b.ID), to: command.Verbatim(d.a.Streams.Err)}
	b.cmd.Stdout, b.cmd.Stderr = b.said, b.said
	if err := d.a.orphans.start(b.cmd); err != nil {
		return errors.Join(fmt.Errorf("start broker %d: %w", b.ID, err), ownEnd.Close())
	}
	b.PID, b.ours = b.cmd.Process.Pid, true
	go func() {
		defer ownEnd.Close()
		_ = b.cmd.Wait() // ProcessState says how it ended
		d.a.orphans.ended(b.PID)
		d.ended <- b
	}()
	return nil
}

// begin waits until every broker knows all of them, and clients can log in.
func (d *devCluster) begin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, devReadyMax)
	defer cancel()
	if d.security == nil {
		return d.await(ctx, d.missing)
	}
	if err := d.await(ctx, d.enforce); err != nil {
		return err
	}
	var err error
	if d.secured, err = d.security.loginAs(d.a, devAdmin); err != nil {
		return err
	}
	if err := d.await(ctx, d.missing); err != nil {
		return err
	}
	return d.writeClients()
}

// await looks again and again until nothing is missing.
func (d *devCluster) await(ctx context.Context, look func(context.Context) error) error {
	last := errors.New("no answer")
	for ctx.Err() == nil {
		missing := look(ctx)
		if missing == nil {
			return nil
		}
		last = missing
		select {
		case b := <-d.ended:
			b.ours = false
			if d.dropIfRetired(b) {
				continue
			}
			return fmt.Errorf("broker %d (process %d) exited during its start: %s", b.ID, b.PID, b.cmd.ProcessState)
		case <-d.a.Streams.Interrupts():
			return errors.New("interrupted while the brokers were starting")
		case <-d.tick():
		}
	}
	return fmt.Errorf("the brokers are not ready after %v: %w", devReadyMax, last)
}

// memory is what the brokers and this process have in memory.
func (d *devCluster) memory() int64 {
	all := resident(os.Getpid())
	for _, b := range d.brokers {
		all += resident(b.PID)
	}
	return all
}

// single names the topics of users with one copy, where there are brokers for more.
func (d *devCluster) single(ctx context.Context) (names []string) {
	if len(d.brokers) == 1 {
		return nil
	}
	m, err := ops.MetadataOf(ctx, d.secured, d.brokers[0].Listener, nil)
	if err != nil {
		return nil // a hint only
	}
	for _, t := range m.Topics {
		if t.Topic != nil && !t.IsInternal && len(t.Partitions) > 0 && len(t.Partitions[0].Replicas) == 1 {
			names = append(names, *t.Topic)
		}
	}
	slices.Sort(names)
	return names
}

func (d *devCluster) tick() <-chan time.Time { return d.a.Streams.Clock.NewTimer(devLook).C() }

// missing is an error that names a broker which does not know all the others.
func (d *devCluster) missing(ctx context.Context) error {
	for _, b := range d.brokers {
		n, err := brokersKnownAt(ctx, d.secured, b.Listener)
		if err != nil {
			return fmt.Errorf("broker %d: %w", b.ID, err)
		}
		if n < len(d.brokers) {
			return fmt.Errorf("broker %d knows only %d of %d brokers", b.ID, n, len(d.brokers))
		}
	}
	return nil
}

// brokersKnownAt asks exactly one broker how many it knows.
func brokersKnownAt(ctx context.Context, s ops.Secured, address string) (int, error) {
	m, err := ops.MetadataOf(ctx, s, address, []kmsg.MetadataRequestTopic{})
	if err != nil {
		return 0, err
	}
	return len(m.Brokers), nil
}

// remember lets commands that know one of the brokers find the others.
func (d *devCluster) remember(ctx context.Context) {
	m, err := ops.MetadataOf(ctx, d.secured, d.brokers[0].Listener, []kmsg.MetadataRequestTopic{})
	if err != nil || m.ClusterID == nil {
		return
	}
	var all []string
	for _, b := range d.brokers {
		all = append(all, b.Listener)
	}
	var gone []string // the default address may be among them
	for _, b := range d.retired {
		gone = append(gone, b.Listener)
	}
	d.a.Remember(*m.ClusterID, all, gone)
}

// watch tells of brokers that die and come back, until a signal.
func (d *devCluster) watch(ctx context.Context) error {
	for {
		select {
		case b := <-d.ended:
			b.ours, b.down = false, true
			if err := d.tell(devEvent{Event: "died", Broker: b.ID, PID: b.PID, Status: b.cmd.ProcessState.String(), Command: b.Command}); err != nil {
				return errors.Join(err, d.stop())
			}
		case <-d.tick():
			for _, b := range d.brokers {
				if b.down && ops.Listens(b.Listener) {
					b.down = false
					if err := d.tell(devEvent{Event: "back", Broker: b.ID}); err != nil {
						return errors.Join(err, d.stop())
					}
				} else if !b.ours && !b.down && !ops.Listens(b.Listener) {
					b.down = true
					if err := d.tell(devEvent{Event: "died", Broker: b.ID, Status: "its process is not ours", Command: b.Command}); err != nil {
						return errors.Join(err, d.stop())
					}
				}
			}
		case <-d.a.Streams.Interrupts():
			return d.stopTold()
		case <-ctx.Done():
			return d.stopTold()
		}
	}
}

func (d *devCluster) stopTold() error {
	if err := d.stop(); err != nil {
		return err
	}
	return d.tell(devEvent{Event: "stopped"})
}

// stop ends our children cleanly and waits for them. A second signal, or a child
// that takes too long, does not wait for a clean end.
func (d *devCluster) stop() error {
	left := 0
	for _, b := range d.brokers {
		if b.ours {
			b.said.hold() // that the others are going away is no news now
			_ = b.cmd.Process.Signal(syscall.SIGTERM)
			left++
		}
	}
	began := d.a.Streams.Clock.Now()
	limit := d.a.Streams.Clock.NewTimer(devStopMax)
	defer limit.Stop()
	var failed error
	for left > 0 {
		select {
		case b := <-d.ended:
			b.ours = false
			left--
			if !b.cmd.ProcessState.Success() {
				b.said.release()
				failed = fmt.Errorf("broker %d (process %d) did not stop cleanly: %s", b.ID, b.PID, b.cmd.ProcessState)
			}
		case <-limit.C():
			d.kill()
			failed = fmt.Errorf("the brokers did not stop within %v and were killed; acknowledged records are safe", devStopMax)
		case <-d.a.Streams.Interrupts():
			if d.a.Streams.Clock.Since(began) >= repeatWithin {
				d.kill()
				failed = errors.New("second signal: the brokers were killed; acknowledged records are safe")
			}
		}
	}
	return failed
}

func (d *devCluster) kill() {
	for _, b := range d.brokers {
		if b.ours {
			_ = b.cmd.Process.Kill()
		}
	}
}

// tell says what has happened, to a person or to a program.
func (d *devCluster) tell(e devEvent) error {
	if d.a.Format != command.FormatText {
		enc := json.NewEncoder(command.Verbatim(d.a.Streams.Out))
		enc.SetEscapeHTML(false)
		return enc.Encode(e)
	}
	var err error
	switch e.Event {
	case "ready":
		err = d.welcome(e)
	case "died":
		process := ""
		if e.PID > 0 {
			process = fmt.Sprintf(" (process %d)", e.PID)
		}
		_, err = fmt.Fprintf(d.a.Streams.Out, "\nBroker %d%s is gone: %s. To bring it back, run this in another terminal:\n\n  %s\n", e.Broker, process, e.Status, e.Command)
		if at := d.otherConsole(); err == nil && at != "" {
			_, err = fmt.Fprintf(d.a.Streams.Out, "\nMeanwhile, the console is at %s\n", at)
		}
	case "back":
		_, err = fmt.Fprintf(d.a.Streams.Out, "\nBroker %d is back. It now runs in the terminal that started it.\n", e.Broker)
	case "stopped":
		_, err = fmt.Fprintln(d.a.Streams.Out, "stopped")
	}
	return err
}

// otherConsole is the console of a broker that runs, while the one that welcome has printed is gone. Otherwise it is empty.
func (d *devCluster) otherConsole() string {
	if !d.brokers[0].down {
		return ""
	}
	for _, b := range d.brokers {
		if at := consoleText(d.first, b.Admin); !b.down && at != "off" {
			return at
		}
	}
	return ""
}

// welcome tells a person where everything is and what to do next.
func (d *devCluster) welcome(e devEvent) error {
	a, n := d.a, len(d.brokers)
	memory := ""
	if e.Memory > 0 {
		memory = fmt.Sprintf(" with %d MB of memory", e.Memory>>20)
	}
	fmt.Fprintf(a.Streams.Out, "Holdfast %s: %s ready after %d ms%s.\n\n",
		a.Version, units.PluralAs(n, "broker is", "brokers are"), e.TookMillis, memory)
	var grid [][]any
	for _, b := range d.brokers {
		grid = append(grid, []any{b.ID, b.PID, b.Listener, adminText(d.first, b.Admin), b.Dir})
	}
	if err := a.Grid([]any{"BROKER", "PROCESS", "LISTENER", "METRICS", "DATA DIRECTORY"}, grid); err != nil {
		return err
	}
	fmt.Fprintf(a.Streams.Out, "\nschemas   %s\n", d.registry.text(e.Registry))
	if at := consoleText(d.first, d.brokers[0].Admin); at != "off" {
		fmt.Fprintf(a.Streams.Out, "console   %s\n", at)
	}
	flag, anyOf := "", "" // once a broker is dead, another one has to be asked
	if e.Clients != nil {
		flag = " --profile " + e.Clients.Profile
		anyOf = flag
		if err := e.Clients.print(a); err != nil {
			return err
		}
	} else if a.needsBrokersFlag(d.brokers[0].Listener) {
		flag = " -b " + shell.Word(d.brokers[0].Listener)
		anyOf = " -b " + shell.Word(d.brokers[0].Listener+","+d.brokers[n-1].Listener)
	}
	d.printRetired(flag)
	if len(e.Single) > 0 {
		fmt.Fprintf(a.Streams.Out, "\nThese topics still have a single copy, from the time with one broker: %s\n"+
			"To copy them to the other brokers: %s topic alter NAME --replicas %d%s\n",
			display.SomeNames(e.Single), shell.Word(a.Called()), min(n, 3), flag)
	}
	if e.Store != "" {
		return d.printTiered(e.Store, flag)
	}
	_, err := fmt.Fprintf(a.Streams.Out, `
survives  %s

Next, in another terminal:

  %[3]s topic create hello --partitions 6%[2]s
  echo "hello, world" | %[3]s produce hello%[2]s
  %[3]s topic describe hello%[2]s
  kill -9 PROCESS      # the PROCESS of a leader, from the table above
  %[3]s consume hello -o :end%[4]s

Ctrl-C stops all of them.
`, survives(n), flag, shell.Word(a.Called()), anyOf)
	return err
}

// survives says what so many brokers on one machine are proof against.
func survives(brokers int) string {
	switch brokers {
	case 1:
		return "kill -9 and power cuts; not the loss of this disk"
	case 2:
		return `kill -9 and power cuts. Writes wait while one of the two is down, because a
          record is acknowledged only when both have it.`
	}
	return `kill -9 of any one broker, with a brief pause of writes; kill -9 of all,
          power cuts and the loss of one data directory; not the loss of this machine`
}
