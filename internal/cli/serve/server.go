package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/locks"
	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/node/machine"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/vfs"
)

// serverOptions are the flags of server and dev.
type serverOptions struct {
	dataDir     string
	listeners   string
	advertised  string
	adminListen string
	bootstrap   string
	file        string
	nodeID      int
	set         []string
	logFormat   string
	verbose     bool
	quiet       bool
	dev         bool
	brokers     int  // of dev
	counted     bool // --brokers was given
	secure      bool // of dev
	tiered      bool // of dev
	child       bool // dev has started this server
	// schemasDefault is what dev sets schema.registry.listen to; empty: nothing.
	schemasDefault string
}

func (o *serverOptions) flags(a *app, cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.dataDir, "data-dir", "", "data directory (log.dirs)")
	f.StringVar(&o.listeners, "listeners", "", "where to listen: PLAINTEXT://HOST:PORT, separated by commas")
	f.StringVar(&o.advertised, "advertised-listeners", "", "address that clients are told to connect to, if it differs")
	f.StringVar(&o.adminListen, "admin-listen", "", "HOST:PORT for metrics and health; none disables them")
	f.StringVar(&o.file, "config", "", "configuration file in the format of Kafka's server.properties")
	f.IntVar(&o.nodeID, "node-id", -1, "id of this broker (node.id)")
	if !o.dev {
		f.StringVar(&o.bootstrap, "bootstrap", "", "HOST:PORT of every broker of the cluster, including this one, separated by commas; the same list on each broker")
		f.BoolVar(&o.child, childFlag, false, "stop when dev ends, and tell it by the exit status why the start failed")
		_ = f.MarkHidden(childFlag)
		f.BoolVar(&o.quiet, "quiet", false, "log only warnings and errors")
	}
	f.StringArrayVar(&o.set, "set", nil, "any broker setting KEY=VALUE; may be repeated")
	f.StringVar(&o.logFormat, "log-format", "text", "text or json")
	f.BoolVarP(&o.verbose, "verbose", "v", false, "log more")
	_ = cmd.MarkFlagDirname("data-dir")
	_ = cmd.MarkFlagFilename("config", "properties")
	a.CompleteFlag(cmd, "set", completeBrokerSettings)
}

const serverLong = `Run a broker until SIGTERM or Ctrl-C, which stop it cleanly with exit status 0. If its stop
would halt writes while another replica is catching up, it first waits for that one, for at most
two thirds of controlled.shutdown.max.wait.ms. A second signal ends the wait.

Settings have the names of Kafka's server.properties. Flags take precedence over the
environment (KAFKA_LOG_SEGMENT_BYTES, KAFKA_CFG_LOG_SEGMENT_BYTES or
HOLDFAST_LOG_SEGMENT_BYTES for log.segment.bytes), and the environment over the file. The ids
stored on disk take precedence over all of them. "holdfast config keys" lists the settings,
and "holdfast config check FILE" checks a file.`

func (a *app) serverCommand() *cobra.Command {
	var o serverOptions
	cmd := &cobra.Command{Use: "server", Short: "Run a broker, for scripts and services", Long: serverLong, Args: command.ArgRange(0, 0),
		ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast server --data-dir /var/lib/holdfast --listeners PLAINTEXT://0.0.0.0:9092\n  holdfast server --config server.properties --set log.retention.hours=24\n" +
			"  holdfast server --node-id 1 --data-dir d1 --listeners PLAINTEXT://127.0.0.1:9092 --admin-listen 127.0.0.1:9644 --bootstrap 127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			if o.child {
				go stopWithDev()
			}
			return a.serve(cmd.Context(), o, devRegistry{})
		})}
	o.flags(a, cmd)
	return cmd
}

const devLong = `Each broker is a separate process that can be killed and brought back.

Data stays in $XDG_DATA_HOME/holdfast/dev, or ~/.local/share/holdfast/dev, and is there
again at the next start. The second broker uses dev-2 and the next ports, and so on;
--data-dir, --listeners, --admin-listen and --node-id apply to the first one. Durability is
the same as on a server: every acknowledged record is on stable storage on at least two
brokers. Only one default differs: a topic is created when a client uses it
(--set auto.create.topics.enable=false turns that off).

--brokers 1 runs a single broker in this process. Its data is still there when three are
started later. --brokers 4 adds a fourth, which later runs start without the flag, too. A
broker that was decommissioned is left out.

The schema registry is at 127.0.0.1:8081, unless that port is taken. With
--set schema.registry.listen=HOST:PORT the brokers use that port and the next ones instead;
an empty value leaves port 8081 to another registry.

--secure runs a cluster with TLS, logins and ACLs, and with data of its own. It makes
the certificates, an administrator and a user, and files for clients in Java, for librdkafka
and for this program.

--tiered lets you try tiered storage. It begins an archive in the directory dev-store, beside
the data, and shortens the waits so that records leave the disks within seconds. Later runs use
that store without the flag, too.

With -O json, dev reports events of its brokers as one JSON object per line.`

func (a *app) devCommand() *cobra.Command {
	o := serverOptions{dev: true}
	cmd := &cobra.Command{Use: "dev", Short: "Run three durable brokers on this machine, without configuration", Long: devLong,
		Args: command.ArgRange(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast dev\n  holdfast dev --brokers 1\n  holdfast dev --secure\n  holdfast dev --tiered\n" +
			"  holdfast dev --listeners PLAINTEXT://127.0.0.1:19092 --admin-listen 127.0.0.1:19644",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			o.counted = cmd.Flags().Changed("brokers")
			store, _ := a.devStore(o) // serveCluster reports an error.
			switch {
			case o.brokers < 1:
				return failure.Usagef("--brokers %d: at least one is needed", o.brokers)
			case o.brokers > 1, a.Format != command.FormatText, o.secure, o.tiered, store != "":
				return a.serveCluster(cmd.Context(), o)
			}
			schemas := a.claimRegistry(&o)
			defer schemas.close()
			return a.serve(cmd.Context(), o, schemas)
		})}
	o.flags(a, cmd)
	cmd.Flags().IntVar(&o.brokers, "brokers", 3, "how many brokers to run on this machine")
	cmd.Flags().BoolVar(&o.secure, "secure", false, "encrypt connections, and let clients in by user and password only")
	cmd.Flags().BoolVar(&o.tiered, "tiered", false, "make a directory the store for tiered topics, and evict records within seconds")
	a.OutputFlag(cmd)
	return cmd
}

// brokerConfig merges flags, environment and file.
func (a *app) brokerConfig(o serverOptions) (*config.Broker, []config.Warning, error) {
	s := config.Sources{Env: a.Streams.Env, Holds: holdsBroker, ReadFile: command.ReadProvided, OnVolume: machine.OnVolume}
	var err error
	if s.Hostname, err = os.Hostname(); err != nil {
		s.Hostname = ""
	}
	if o.file != "" {
		if s.File, err = command.ReadProperties(a.Streams, o.file); err != nil {
			return nil, nil, err
		}
	}
	if o.dev || o.child { // dev starts all its brokers together
		s.File = append([]config.Setting{{Key: config.MigrateKey, Value: "true", Origin: "holdfast dev"}}, s.File...)
	}
	if o.dev { // weaker than whatever anybody says
		s.File = append([]config.Setting{{Key: "auto.create.topics.enable", Value: "true", Origin: "holdfast dev"},
			{Key: "group.initial.rebalance.delay.ms", Value: "0", Origin: "holdfast dev"}}, s.File...) // one person's consumers start one at a time
	}
	if o.dev && !o.secure { // one person's machine: the address that dev prints needs no link
		s.File = append([]config.Setting{{Key: "admin.console", Value: "loopback", Origin: "holdfast dev"}}, s.File...)
	}
	if o.schemasDefault != "" {
		s.File = append([]config.Setting{{Key: config.SchemasListenKey, Value: o.schemasDefault, Origin: "holdfast dev"}}, s.File...)
	}
	for _, item := range o.set {
		key, value, ok := strings.Cut(item, "=")
		if !ok || key == "" {
			return nil, nil, failure.Usagef("--set %s: expected KEY=VALUE", item)
		}
		value, err := command.SettingValue(key, value)
		if err != nil {
			return nil, nil, err
		}
		s.Flags = append(s.Flags, config.Setting{Key: key, Value: value, Origin: "--set"})
	}
	if o.adminListen == "none" {
		s.Flags = append(s.Flags, config.Setting{Key: "admin.listen", Origin: "--admin-listen"})
		o.adminListen = ""
	}
	if o.nodeID >= 0 {
		s.Flags = append(s.Flags, config.Setting{Key: "node.id", Value: fmt.Sprint(o.nodeID), Origin: "--node-id"})
	}
	for _, f := range []config.Setting{{Key: "log.dirs", Value: o.dataDir, Origin: "--data-dir"}, {Key: "listeners", Value: o.listeners, Origin: "--listeners"},
		{Key: "advertised.listeners", Value: o.advertised, Origin: "--advertised-listeners"}, {Key: "admin.listen", Value: o.adminListen, Origin: "--admin-listen"},
		{Key: "bootstrap", Value: o.bootstrap, Origin: "--bootstrap"}} {
		if f.Value != "" {
			s.Flags = append(s.Flags, f)
		}
	}
	b, warnings, err := config.Load(s)
	if err != nil {
		return nil, warnings, failure.WithFix(err, "`holdfast config keys` lists every setting with its meaning.")
	}
	return b, warnings, nil
}

// holdsBroker reports whether a broker's directory, or its secret, is at that path.
func holdsBroker(path string) bool {
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		return true
	}
	_, err := os.Stat(filepath.Join(path, "meta.properties"))
	return err == nil
}

// sayWarnings logs what is worth knowing of the settings. Those that have no effect share a
// line.
func sayWarnings(logger *slog.Logger, warnings []config.Warning) {
	var without []string
	for _, w := range warnings {
		if w.NoEffect != "" {
			without = append(without, w.Key)
			continue
		}
		logger.Warn("configuration", "setting", w.Key, "origin", w.Origin, "what", w.Text)
	}
	if len(without) > 0 {
		logger.Warn("configuration: setting has no effect; `holdfast config check --env FILE` says why",
			"settings", strings.Join(without, ", "))
	}
}

// serve runs a broker until a signal.
func (a *app) serve(ctx context.Context, o serverOptions, schemas devRegistry) error {
	if err := locks.UnixOnly("a broker"); err != nil {
		return err
	}
	a.Streams.Interrupts() // from here on a signal ends the broker in order
	logger, err := a.logger(o)
	if err != nil {
		return err
	}
	reloads, stop := hangups(logger, o.dev && a.Streams.OutTTY)
	defer stop()
	if o.dev && o.dataDir == "" && !a.saysDataDir(o) {
		if o.dataDir, err = a.userDataDir(); err != nil {
			return err
		}
	}
	b, warnings, err := a.brokerConfig(o)
	sayWarnings(logger, warnings)
	if err != nil {
		return err
	}
	if b.DataDir == "" {
		return failure.WithFix(errors.New("no data directory is set"), "Set --data-dir DIR, or log.dirs in the configuration. `holdfast dev` chooses one by itself.")
	}
	if b.DataDir, err = filepath.Abs(b.DataDir); err != nil {
		return err
	}
	if o.dev {
		if err := checkPortsUnused(runtime.GOOS, b); err != nil {
			return a.explainStart(b, err)
		}
	}
	logger.Info("starting", "version", a.Version, "pid", os.Getpid())
	for _, w := range b.Unsafe() {
		if !strings.HasPrefix(w.Key, "log.dir") { // said below, of the whole path
			logger.Warn("unsafe setting", "setting", w.Key, "cost", w.Text)
		}
	}
	a.reapOrphans(ctx)
	memory := machine.ContainerMemory()
	begun := a.Streams.Clock.Now()
	running, signal, err := a.start(ctx, command.BrokerOptions{Config: b, Memory: memory, Log: logger, Reloads: reloads})
	switch {
	case err != nil && signal != nil:
		logger.Info("stopped before it was ready", "signal", fmt.Sprint(signal))
		return nil
	case o.child && errors.Is(err, node.ErrDecommissioned):
		return &failure.Failure{Code: exitRetired, Err: a.explainStart(b, err)}
	case err != nil:
		return a.explainStart(b, err)
	}
	if reason := machine.Ephemeral(b.DataDir); reason != "" {
		logger.Warn(reason, "dir", b.DataDir)
	}
	if o.dev {
		a.welcome(b, running, schemas.text(schemas.open(b, running.SchemasAddress())), a.Streams.Clock.Since(begun))
	} else {
		sayReady(logger, b, running)
	}
	a.notify(logger, notifyReady)
	if signal == nil {
		if signal, err = a.awaitEnd(ctx, b, running); err != nil {
			return err
		}
	}
	if signal != nil {
		logger.Info("stopping", "signal", fmt.Sprint(signal))
	}
	return a.stopBroker(ctx, b, running, logger)
}

// awaitEnd returns when the broker is to stop, with the signal if there was one.
func (a *app) awaitEnd(ctx context.Context, b *config.Broker, running command.Running) (os.Signal, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if b.Container.Compat {
		go a.printReadyLines(ctx, running)
	}
	select {
	case <-running.Done():
		return nil, fmt.Errorf("the broker stopped by itself: %w", running.Err())
	case signal := <-a.Streams.Interrupts():
		return signal, nil
	case <-ctx.Done():
		return nil, nil
	}
}

// reapOrphans lets process 1 of a container do what is expected of it.
func (a *app) reapOrphans(ctx context.Context) {
	if os.Getpid() == 1 {
		go a.orphans.reap(ctx)
	}
}

// sayReady logs where the broker listens, and what clients are told where that differs.
func sayReady(logger *slog.Logger, b *config.Broker, running command.Running) {
	where := []any{"listeners", strings.Join(running.Listeners(), ","), "admin", running.Admin(), "dir", b.DataDir}
	if address := running.SchemasAddress(); address != "" {
		where = append(where, "schema_registry", schemasURL(b, address))
	}
	logger.Info("ready", where...)
	for _, l := range b.Listeners {
		if l.Bind.Host != "" && l.Bind.Port != 0 && l.Bind != l.Advertised {
			logger.Info("clients are told to connect to an address that differs from this listener's",
				"listener", l.Name, "listens", l.Bind.String(), "advertised", l.Advertised.String())
		}
	}
}

// start starts the broker. One that waits for the others of its cluster can wait
// for long: a signal ends the wait and is returned.
func (a *app) start(ctx context.Context, o command.BrokerOptions) (running command.Running, signal os.Signal, err error) {
	ctx, cancel := context.WithCancel(ctx)
	done, heard := make(chan struct{}), make(chan os.Signal, 1)
	go func() {
		defer close(heard)
		select {
		case s := <-a.Streams.Interrupts():
			heard <- s
			cancel()
		case <-done:
		}
	}()
	o.Version, o.UserSecret = a.Version, machine.SecretFor(o.Config, a.UserSecret(o.Config.DataDir))
	running, err = a.StartBroker(ctx, o)
	close(done)
	signal = <-heard
	if err != nil {
		cancel()
	} // else the broker has its context until the process ends
	return running, signal, err
}

// stopBroker ends the broker cleanly. A second signal ends its wait for other brokers, if it waits; otherwise it ends the process.
func (a *app) stopBroker(ctx context.Context, b *config.Broker, running command.Running, logger *slog.Logger) error {
	most := b.ControlledStopLimit + 30*time.Second
	a.notify(logger, notifyStopping(most+5*time.Second))
	stop, cancel := context.WithTimeout(context.WithoutCancel(ctx), most)
	defer cancel()
	stopped := make(chan error, 1)
	began := a.Streams.Clock.Now()
	go func() { stopped <- running.Stop(stop) }()
	for {
		select {
		case err := <-stopped:
			if err != nil {
				return fmt.Errorf("stop the broker: %w", err)
			}
			logger.Info("stopped")
			return nil
		case <-a.Streams.Interrupts():
			if a.Streams.Clock.Since(began) < repeatWithin {
				continue // a shell or timeout(1) signals the process and its group
			}
			if running.EndWait() {
				began = a.Streams.Clock.Now()
				continue
			}
			return errors.New("second signal: not waiting for a clean stop; acknowledged records are safe")
		}
	}
}

// repeatWithin is how long after the first signal another one counts as the same.
const repeatWithin = time.Second

// explainStart adds what to do to an error of a start.
func (a *app) explainStart(b *config.Broker, err error) error {
	err = fmt.Errorf("start the broker: %w", err)
	listener, isHTTP := errors.AsType[*node.ListenError](err)
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return failure.WithFix(fmt.Errorf("%s is in use by %s", b.DataDir, locks.HolderText(b.DataDir)),
			"Only one broker can use a directory. Stop the other one, or choose another directory with --data-dir DIR (and other ports with --listeners and --admin-listen).")
	case errors.Is(err, syscall.EADDRINUSE) && isHTTP && listener.Setting == "admin.listen":
		return failure.WithFix(err, "Another program, perhaps a broker, is already listening there. --admin-listen HOST:PORT selects another port for metrics.")
	case errors.Is(err, syscall.EADDRINUSE) && isHTTP && listener.Setting == config.SchemasListenKey:
		return failure.WithFix(err, "Another program is already listening there. --set %s=HOST:PORT selects another port.",
			config.SchemasListenKey)
	case errors.Is(err, syscall.EADDRINUSE):
		return failure.WithFix(err, "Another program is already listening there; `holdfast cluster info -b HOST:PORT` shows if it "+
			"is a broker.\n--listeners PLAINTEXT://127.0.0.1:19092 --admin-listen 127.0.0.1:19644 selects other ports.")
	case errors.Is(err, vfs.ErrNoSpace):
		return failure.WithFix(err, "Make room for %s, but delete nothing in that directory: every file there is needed.\n"+
			"Then start the broker again: `holdfast topic delete --now` and a shorter retention.ms free space.", b.DataDir)
	case errors.Is(err, os.ErrPermission):
		return failure.WithFix(err, "%s", a.thisProcess().permissionAdvice(b.DataDir, err))
	}
	return err
}

// saysDataDir reports whether something other than --data-dir names a place.
func (a *app) saysDataDir(o serverOptions) bool {
	b, _, err := a.brokerConfig(o)
	return err == nil && b.DataDir != ""
}

// userDataDir is where dev keeps its data: the user's own, never a temporary one.
func (a *app) userDataDir() (string, error) {
	if dir := a.Streams.Getenv("XDG_DATA_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "holdfast", "dev"), nil
	}
	home := a.Streams.Getenv("HOME")
	if !filepath.IsAbs(home) {
		return "", failure.WithFix(errors.New("no data directory: neither XDG_DATA_HOME nor HOME is set"), "Set --data-dir DIR.")
	}
	return filepath.Join(home, ".local", "share", "holdfast", "dev"), nil
}

func (a *app) logger(o serverOptions) (*slog.Logger, error) {
	level := slog.LevelInfo
	if o.dev || o.quiet {
		level = slog.LevelWarn
	}
	if o.verbose {
		level = slog.LevelDebug
	}
	options := &slog.HandlerOptions{Level: level}
	var log *slog.Logger
	w := &logQueue{to: command.Verbatim(a.Streams.Err), clock: a.Streams.Clock,
		dropped: func(lines int) { log.Warn("lines were dropped while the log could not be written", "lines", lines) }}
	switch o.logFormat {
	case "text":
		log = slog.New(slog.NewTextHandler(w, options))
	case "json":
		log = slog.New(slog.NewJSONHandler(w, options))
	default:
		return nil, failure.Usagef("--log-format %s: expected text or json", o.logFormat)
	}
	return log, nil
}

// welcome tells a person where everything is and what to do next.
func (a *app) welcome(b *config.Broker, r command.Running, schemas string, took time.Duration) {
	listener := strings.Join(r.Listeners(), ", ")
	flag := ""
	if a.needsBrokersFlag(listener) {
		flag = " -b " + shell.Word(strings.Split(listener, ", ")[0])
	}
	fmt.Fprintf(a.Streams.Out, `Holdfast %s is ready after %d ms.

  listener        %s
  data directory  %s
  console         %[8]s
  schema registry %[9]s
  metrics         %[5]s
  survives        one broker: survives kill -9 and power cuts; losing this disk
                  loses the data, because no follower holds a copy

Next, in another terminal:

  %[7]s topic create hello%[6]s
  echo "hello, world" | %[7]s produce hello%[6]s
  %[7]s consume hello -o :end%[6]s

Ctrl-C stops it.
`, a.Version, took.Milliseconds(), listener, b.DataDir, adminText(b, r.Admin()), flag, shell.Word(a.Called()),
		consoleText(b, r.Admin()), schemas)
}

// needsBrokersFlag reports whether a command without -b may miss the broker at `listener`.
func (a *app) needsBrokersFlag(listener string) bool {
	return listener != ops.DefaultBroker || a.PointsElsewhere(listener)
}

// adminText is where the metrics of a broker are that listens there.
func adminText(b *config.Broker, admin string) string {
	if admin == "" {
		return "off"
	}
	return adminScheme(b) + admin + "/metrics"
}

// adminScheme is how the admin listener is spoken to.
func adminScheme(b *config.Broker) string {
	if b.AdminTLS != nil {
		return "https://"
	}
	return "http://"
}

// completeBrokerSettings offers KEY= of broker settings to the shell.
func completeBrokerSettings(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	var list []string
	for _, k := range config.BrokerKeys() {
		if k.Ignored == "" {
			list = append(list, cobra.CompletionWithDesc(k.Name+"=", k.Doc))
		}
	}
	return list, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}
