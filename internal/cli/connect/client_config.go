package connect

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
	"holdfast/internal/security/client"
)

// clientOption is one client property that -X accepts.
type clientOption struct {
	name, doc string
	apply     func(c *ops.ClientConfig, value string) error
}

var clientOptions = []clientOption{
	{"acks", "produce: all (or -1), 1 or 0; all is the default", func(c *ops.ClientConfig, v string) error {
		c.Acks = v
		_, err := ParseAcks(v)
		return err
	}},
	{"bootstrap.servers", "the same as -b", func(c *ops.ClientConfig, v string) error {
		c.Brokers, c.Profile = strings.Split(v, ","), ""
		return nil
	}},
	{"broker.secret.file", "file with the broker's secret: a login on its machine, to manage users and ACLs, and to check the cluster",
		(*ops.ClientConfig).SetSecretFile},
	{"client.id", "name of this client, as brokers see it; default holdfast", func(c *ops.ClientConfig, v string) error {
		c.ClientID = v
		return nil
	}},
	{"client.rack", "consume: read from the replica on a broker with this broker.rack, if one is in sync",
		func(c *ops.ClientConfig, v string) error {
			c.Rack = v
			return nil
		}},
	{"compression.type", "produce: none, gzip, snappy, lz4 or zstd; default none", func(c *ops.ClientConfig, v string) error {
		c.Compression = v
		_, err := ParseCodec(v)
		return err
	}},
	{"group.instance.id", "consume --group: fixed name of this member, whose partitions wait for its next run; " +
		"after a crash with group.protocol=consumer, that run is refused until the session has ended",
		func(c *ops.ClientConfig, v string) error {
			c.Instance = v
			return nil
		}},
	{"group.protocol", "consume --group: classic, or consumer (KIP-848); default classic", func(c *ops.ClientConfig, v string) (err error) {
		c.ConsumerProtocol, err = parseEither(v, "classic", "consumer")
		return err
	}},
	{"isolation.level", "consume: read_uncommitted, or read_committed as --read-committed", func(c *ops.ClientConfig, v string) (err error) {
		c.ReadCommitted, err = parseEither(v, "read_uncommitted", "read_committed")
		return err
	}},
	{"linger.ms", "produce: how long a batch waits for more records; default 0", func(c *ops.ClientConfig, v string) (err error) {
		c.Linger, err = parseMillis(v)
		c.HasLinger = true
		return err
	}},
	{"partitioner", "produce: as --partitioner, or librdkafka's name, such as consistent_random",
		func(c *ops.ClientConfig, v string) error {
			c.Partitioner = v
			return nil
		}},
	{"request.timeout.ms", "how long the broker may take for one request; default 10000", func(c *ops.ClientConfig, v string) (err error) {
		c.RequestTimeout, err = parseMillis(v)
		return err
	}},
	{"session.timeout.ms", "consume --group: how long a classic group waits for a silent member; default 45000",
		func(c *ops.ClientConfig, v string) (err error) {
			c.SessionTimeout, err = parseMillis(v)
			return err
		}},
}

// parseEither reports whether text equals `second` rather than `first`, ignoring case. Any other text is an error.
func parseEither(text, first, second string) (bool, error) {
	if !strings.EqualFold(text, first) && !strings.EqualFold(text, second) {
		return false, fmt.Errorf("expected %s or %s", first, second)
	}
	return strings.EqualFold(text, second), nil
}

func parseMillis(text string) (time.Duration, error) {
	if d, err := units.ParseDuration(text); err == nil && d%time.Millisecond == 0 {
		text = strconv.FormatInt(d.Milliseconds(), 10)
	}
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0, fmt.Errorf("expected milliseconds, or a duration such as 30s, of at most 24 days")
	}
	return time.Duration(n) * time.Millisecond, nil
}

// clientProperties returns all documented properties that -X accepts, sorted by name.
func clientProperties() (all []clientOption) {
	all = slices.Clone(clientOptions)
	for _, p := range describedProperties() {
		if p.Doc != "" {
			all = append(all, clientOption{name: p.Name, doc: p.Doc})
		}
	}
	slices.SortFunc(all, func(a, b clientOption) int { return strings.Compare(a.name, b.name) })
	return all
}

// completeClientOptions completes the "KEY=" part of -X for the shell.
func completeClientOptions(_ *cobra.Command, _ []string, toComplete string) ([]string, cobra.ShellCompDirective) {
	var list []string
	for _, o := range clientProperties() {
		if strings.HasPrefix(o.name, toComplete) {
			list = append(list, cobra.CompletionWithDesc(o.name+"=", o.doc))
		}
	}
	return list, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

func (a *App) listClientOptions() error {
	var rows [][]any
	for _, o := range clientProperties() {
		rows = append(rows, []any{o.name, o.doc})
	}
	if err := a.Grid([]any{"KEY", "MEANING"}, rows); err != nil {
		return &command.RunError{Err: err}
	}
	return nil
}

// WithOptions returns c with the given KEY=VALUE client properties applied, as from -X.
func (a *App) WithOptions(c ops.ClientConfig, options []string) (ops.ClientConfig, error) {
	for _, o := range options {
		name, value, ok := strings.Cut(o, "=")
		if !ok {
			return c, failure.Usagef("-X %s: expected KEY=VALUE; -X list shows the keys", withoutValue(o))
		}
		if _, ok := client.Find(name); ok {
			var err error
			if c.Security, err = c.Security.With(name, value); err != nil {
				return c, failure.Usagef("-X %s: %v", display.Clean(client.Show(o)), err)
			}
			continue
		}
		if isRegistryOption(o) {
			continue // Schema registry properties are applied by registryOptions.
		}
		if name == "transactional.id" {
			return c, failure.Usagef("-X %s: not a client property here; produce takes --transaction --transactional-id ID", name)
		}
		option, ok := findOption(name)
		// The message says "of these commands" because the property may be valid for other Kafka clients.
		if !ok {
			return c, failure.Usagef("-X %s: not a client property of these commands; -X list shows theirs", name)
		}
		if err := option.apply(&c, value); err != nil {
			return c, failure.Usagef("-X %s: %v", o, err)
		}
	}
	return c, nil
}

// isSecurity reports whether a property name, known or not, concerns TLS or SASL.
func isSecurity(name string) bool {
	return slices.ContainsFunc([]string{"sasl.", "ssl.", "security."}, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// ClientConfig builds the client configuration. In order of precedence, its sources are -b, -X, --command-config,
// --profile, the environment and the current profile.
func (a *App) ClientConfig() (ops.ClientConfig, error) {
	if a.Config != nil {
		return *a.Config, nil
	}
	name, p, err := a.ChosenProfile()
	if err != nil {
		return ops.ClientConfig{}, err
	}
	l := configLayers{app: a, profile: name, brokers: p.Brokers, options: p.Options}
	if err := l.read(); err != nil {
		return ops.ClientConfig{}, err
	}
	c, err := l.apply()
	if err == nil && c.Profile == "" && a.Profile == "" && a.anyOutside(p.Brokers, c.Brokers) &&
		slices.ContainsFunc(p.Options, isSecurityOption) {
		// Drop the profile's credentials when the brokers belong to another cluster, which would otherwise learn
		// the password.
		l.options = slices.DeleteFunc(slices.Clone(p.Options), isSecurityOption)
		c, err = l.apply()
		c.WithheldProfile = name
	}
	if err != nil {
		return c, err
	}
	c.SchemaRegistry = l.registryOptions(p, c)
	if c.Secured, err = Secure(c.Security); err != nil {
		return c, err
	}
	named := len(c.Brokers) > 0
	if !named {
		c.Brokers, c.Unresponsive = localBroker(c.Secured)
	}
	for i, b := range c.Brokers {
		if b = strings.TrimSpace(b); b == "" {
			return c, failure.Usagef("-b %s: an address is empty", strings.Join(c.Brokers, ","))
		}
		if c.Brokers[i], err = addressOf(b, c.Security); err != nil {
			return c, failure.Usagef("-b %s: %v", b, err)
		}
	}
	a.nameCluster(l, c)
	// Only a config with explicit brokers is cached: a different local broker may be the one that responds next
	// time.
	if named && !a.NoFallback {
		c.Brokers, c.Unresponsive = a.chooseBootstrap(c)
		a.Config = &c
	}
	return c, nil
}

// configLayers holds the sources of client configuration that ClientConfig merges.
type configLayers struct {
	app      *App
	profile  string // the profile's name
	brokers  []string
	options  []string // the profile's client properties
	env      []string // client properties from the environment
	file     []string // client properties from the properties file
	fileName string
}

// read loads the client properties from the environment and the properties file. It is separate from apply, which
// may run twice.
func (l *configLayers) read() (err error) {
	if l.env, err = l.app.propertiesInEnvironment(); err != nil {
		return err
	}
	if l.fileName = l.app.file; l.fileName == "" && l.app.Profile == "" {
		l.fileName = l.app.Streams.Getenv("HOLDFAST_COMMAND_CONFIG")
	}
	if l.fileName != "" {
		l.file, err = l.app.PropertiesIn(l.fileName, len(l.app.Brokers) > 0 || brokersIn(l.app.options) != nil)
	}
	return err
}

// apply merges the configuration sources, from the lowest precedence to the highest.
func (l *configLayers) apply() (ops.ClientConfig, error) {
	a, c := l.app, ops.DefaultClient()
	c.AnswerTimeout = a.AnswerTimeout
	var err error
	inEnvironment := func() error {
		if c, err = a.WithOptions(c, l.env); err != nil {
			return fmt.Errorf("in the environment, as %s...: %w", clientEnv, err)
		}
		return nil
	}
	if a.Profile != "" { // An explicit --profile overrides the environment, so the environment is applied first.
		if err := inEnvironment(); err != nil {
			return c, err
		}
	}
	c.Brokers = slices.Clone(l.brokers)
	if c, err = a.WithOptions(c, l.options); err != nil {
		return c, fmt.Errorf("profile %s: %w", l.profile, err)
	}
	c.Profile = l.profile
	if a.Profile == "" {
		if env := a.Streams.Getenv("HOLDFAST_BROKERS"); env != "" {
			c.Brokers, c.Profile = strings.Split(env, ","), ""
		}
		if err := inEnvironment(); err != nil {
			return c, err
		}
	}
	if c, err = a.WithOptions(c, l.file); err != nil {
		return c, fmt.Errorf("%s: %w", l.fileName, err)
	}
	if c, err = a.WithOptions(c, a.options); err != nil {
		return c, err
	}
	if len(a.Brokers) > 0 {
		c.Brokers, c.Profile = slices.Clone(a.Brokers), ""
	}
	return c, nil
}

// anyOutside reports whether any of `addresses` is not known to belong to the same cluster as the brokers in
// `cluster`.
func (a *App) anyOutside(cluster, addresses []string) bool {
	cluster = withoutProtocols(cluster)
	known := slices.Clone(cluster)
	for _, k := range a.knownClusters() {
		if slices.ContainsFunc(k.Brokers, func(b string) bool { return slices.Contains(cluster, b) }) {
			known = append(known, k.Brokers...)
		}
	}
	return slices.ContainsFunc(withoutProtocols(addresses), func(b string) bool { return !slices.Contains(known, b) })
}

func withoutProtocols(servers []string) []string {
	addresses := make([]string, len(servers))
	for i, server := range servers {
		_, addresses[i] = config.CutProtocol(strings.TrimSpace(server))
	}
	return addresses
}

func isSecurityOption(option string) bool {
	return isSecurity(option) || strings.HasPrefix(option, "https.") || strings.HasPrefix(option, "enable.ssl.")
}

// withoutValue cuts a malformed option at the first colon or space, so that an error message does not show a secret
// value.
func withoutValue(option string) string {
	if i := strings.IndexAny(option, ": "); i >= 0 {
		return option[:i]
	}
	return option
}

// addressOf returns the validated HOST:PORT of one entry of -b or bootstrap.servers, without its protocol prefix.
func addressOf(server string, security client.Settings) (string, error) {
	protocol, address := config.CutProtocol(server)
	if err := security.CheckProtocol(protocol); err != nil {
		return "", err
	}
	return address, checkAddress(address)
}

// checkAddress rejects a broker address that is a URL or has an invalid port. Such a string would otherwise be
// looked up as a host name.
func checkAddress(address string) error {
	if scheme, rest, ok := strings.Cut(address, "://"); ok {
		return fmt.Errorf("expected HOST:PORT without %s://, such as %s", scheme, strings.TrimSuffix(rest, "/"))
	}
	if _, port, err := net.SplitHostPort(address); err == nil {
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return fmt.Errorf("expected HOST:PORT with a port from 1 to 65535")
		}
	}
	return nil
}

func ParseAcks(text string) (kgo.Acks, error) {
	switch text {
	case "all", "-1":
		return kgo.AllISRAcks(), nil
	case "1":
		return kgo.LeaderAck(), nil
	case "0":
		return kgo.NoAck(), nil
	}
	return kgo.Acks{}, fmt.Errorf("expected all, -1, 1 or 0")
}

func ParseCodec(text string) (kgo.CompressionCodec, error) {
	codecs := map[string]kgo.CompressionCodec{"none": kgo.NoCompression(), "uncompressed": kgo.NoCompression(), "gzip": kgo.GzipCompression(),
		"snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression()}
	codec, ok := codecs[text]
	if !ok {
		return codec, fmt.Errorf("expected none, gzip, snappy, lz4 or zstd")
	}
	return codec, nil
}
