package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// Broker holds the settings of one broker. It is immutable: a change of dynamic
// settings makes a new one (InForce).
type Broker struct {
	Identity
	Doors
	Limits
	TopicDefaults
	Upkeep
	Groups
	Cluster
	Audit
	Access
	Transactions   Transactions
	ConsumerGroups ConsumerGroups
	ShareGroups    ShareGroups
	StreamsGroups  StreamsGroups
	Growth         Growth
	Signs          DropDetection
	SlowBroker     time.Duration // 0: no broker is demoted for being slow
	Container      Container

	MirrorWindowMax time.Duration // the longest loss window of a healthy standby
	Archive         Archive

	registryURLs []string             // see SchemaRegistry
	links        map[string][]Setting // see Link

	strict bool // access rules are enforced, whatever the cluster says

	layers layers
	logins map[string]Login // by listener
	doubts []InvalidSetting // see InForce
	held   string           // see WithDeletionPaused
}

// Identity says who the broker is and where it lives.
type Identity struct {
	NodeID    kafka.BrokerID // NoBroker when nobody said it
	ClusterID string         // to found; empty: a random one
	Rack      string
	Machine   string // machine.name; empty if it is not set
	DataDir   string // empty when nobody said it
}

// Doors says where the broker can be reached.
type Doors struct {
	Listeners           []Listener   // at least one
	InterBrokerListener string       // the name of one of Listeners
	AdminListen         string       // HOST:PORT; empty: none
	Schemas             HTTPListener // of the schema registry
	AdminTLS            *TLS         // nil: the admin listener does not encrypt
	AdminPlain          bool         // it takes passwords in the clear, from everywhere
	AdminConsole        string       // who gets the console: auto, loopback, all or off
	AdminConsoleHosts   []string     // more names that browsers may call it by
	AdminConsoleName    string       // the name that it shows for the cluster; empty: the cluster id
	AdminConsolePath    string       // under which browsers see it, such as /holdfast; empty: at the root
	ConsoleOIDC         *ConsoleOIDC // single sign-on in the console; nil: off
	AdminProfiles       string       // who gets profiles: loopback, all or off
}

const fetchSessionsKey = "max.incremental.fetch.session.cache.slots"

// Limits bound what clients can cost.
type Limits struct {
	RequestBytesMax     int
	QueuedRequestBytes  int64 // memory for requests; -1: the broker chooses
	Connections         int
	ConnectionsPerIP    int
	addressLimits       map[netip.Addr]int
	ConnectionIdle      time.Duration
	FetchBytesMax       int
	FetchSessions       int
	MetricsPartitions   int           // replicas up to which each has its own series; 0: any number
	ControlledStopLimit time.Duration // how long a stop waits for requests under way
}

// TopicDefaults are what CreateTopics falls back on, apart from topic settings.
type TopicDefaults struct {
	Partitions        int
	ReplicationFactor int // 0: derived, see EffectiveReplicationFactor
	AutoCreateTopics  bool
	DeleteTopics      bool
}

// Upkeep is how often, and after how long.
type Upkeep struct {
	RetentionCheckInterval time.Duration
	ProducerIDExpiration   time.Duration
	ProducerBytesMax       int64
	ScrubBytesPerSecond    int64         // 0: never
	ScrubInterval          time.Duration // from the beginning of one pass to the next
	Cleaner                Cleaner
}

// Groups are the settings of consumer groups and of their internal topic.
type Groups struct {
	OffsetsPartitions        int
	OffsetsReplicationFactor int // 0: the controller chooses
	OffsetsSegmentBytes      int64
	OffsetsRetention         time.Duration
	OffsetsRetentionCheck    time.Duration
	OffsetsCommitTimeout     time.Duration
	OffsetMetadataMax        int
	InitialRebalanceDelay    time.Duration
	MinSession, MaxSession   time.Duration
	GroupMaxSize             int
}

// heartbeatsPerSession is the least number of heartbeats in a session timeout, so that a late one does not end the session.
const heartbeatsPerSession = 3

// Cluster says how the broker finds the others and when it counts as gone.
type Cluster struct {
	Role              kafka.Role
	Bootstrap         []string // HOST:PORT; empty: this broker alone
	BootstrapAbsent   []string // of these founding does not wait for
	WaitsIfAlone      bool     // without other brokers, it creates a cluster only on request
	SuggestOthers     []string // keys of the file, the environment or the flags that suggest other brokers
	SecretFile        string   // empty: the one of this user, on loopback only
	NetworkTrusted    bool
	ReplicaLagMax     time.Duration
	ReplicaPush       bool
	ReplicaFetch      ReplicaFetch
	TierReadRate      int64         // bytes a second of evicted records from the store
	LeaderThrottle    int64         // bytes a second to throttled replicas
	FollowerThrottle  int64         // bytes a second of throttled replicas here
	Migrate           bool          // see MigrateKey
	InSyncWait        time.Duration // for how long replicas that are not in sync keep a broker from being ready
	HeartbeatInterval time.Duration
	SessionTimeout    time.Duration
	BalanceLeaders    bool
	BalanceInterval   time.Duration
}

// EffectiveReplicationFactor is the replication factor of a new topic in a
// cluster of that many brokers.
func (t TopicDefaults) EffectiveReplicationFactor(brokers int) int {
	if t.ReplicationFactor > 0 {
		return t.ReplicationFactor
	}
	return max(1, min(3, brokers))
}

// Default returns the settings of a broker that was told nothing.
func Default() *Broker {
	b, _, err := Load(Sources{})
	if err != nil {
		panic("config: the defaults are invalid: " + err.Error())
	}
	return b
}

// layers hold who said what, the strongest first.
type layers struct {
	own     map[string]string // dynamic, of this broker
	cluster map[string]string // dynamic, of every broker
	static  map[string]string // flags, environment and file, already merged
	host    string
	// agreed outranks all of them, and stored is only shown: see WithPolicy.
	agreed, stored map[string]string
}

// lookup returns the strongest value that somebody has set.
func (l layers) lookup(name string) (string, Source, bool) {
	if text, ok := l.own[name]; ok {
		return text, SourceDynamicBroker, true
	}
	if text, ok := l.cluster[name]; ok {
		return text, SourceDynamicCluster, true
	}
	if text, ok := l.static[name]; ok {
		return text, SourceStatic, true
	}
	return "", SourceDefault, false
}

// topicDefault is the value that a topic setting has on this broker when the
// topic does not set it. b may be nil.
func (b *Broker) topicDefault(k Key) (string, bool) {
	if b != nil && b.layers.usesAgreedPolicy(k) {
		text, set := b.layers.agreed[k.Broker[0].Name]
		return text, set
	}
	if b != nil {
		for _, s := range k.Broker {
			if text, _, ok := b.layers.lookup(s.Name); ok {
				return k.fromDefault(s, text), true
			}
		}
	}
	return k.Default, !k.NoDefault && k.Derived == ""
}

// scaled turns a broker setting into the topic setting's unit. A text that is no
// number stays as it is and is refused by whoever reads it. Negative values mean
// "without limit" in every unit.
func scaled(text string, unit int64) string {
	if unit == 1 {
		return text
	}
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 32)
	if err != nil {
		return text
	}
	if n < 0 {
		return "-1"
	}
	return strconv.FormatInt(n*unit, 10)
}

// FoundingID is the id of the cluster to found, zero where none was set.
func (b *Broker) FoundingID() (kafka.ClusterID, error) {
	if b.ClusterID == "" {
		return kafka.ClusterID{}, nil
	}
	id, err := kafka.ParseUUID(b.ClusterID)
	if err != nil {
		return kafka.ClusterID{}, fmt.Errorf("cluster.id: %w", err)
	}
	return kafka.ClusterID(id), nil
}

// ValidateBroker checks settings that somebody wants to give to a running
// broker: known, changeable and allowed. The error is a *ValueError.
func ValidateBroker(settings map[string]string) error {
	if err := onlyKnown(brokerIndex, "broker", settings); err != nil {
		return err
	}
	for _, k := range brokerIndex.keys {
		text, set := settings[k.Name]
		if !set {
			continue
		}
		if !k.Dynamic {
			refused := k.refuse(text, "it can be changed only in the broker's configuration file, with a restart")
			refused.ReadOnly = true
			return refused
		}
		if _, err := k.Parse(text); err != nil {
			return err
		}
	}
	return nil
}

// build makes the typed settings. It reports every refused value: what does not parse,
// in the order of names, then what the rules refuse.
func build(l layers) (*Broker, []*ValueError) {
	b, errs := assemble(l)
	if len(errs) > 0 {
		return nil, errs
	}
	// The defaults of topic settings may contradict each other.
	if _, doubts := resolveTopic(b, nil); len(doubts) > 0 {
		return nil, []*ValueError{doubts[0].Err}
	}
	return b, nil
}

// assemble is build without a look at what the settings mean for topics.
func assemble(l layers) (*Broker, []*ValueError) {
	values := make(map[string]Value, len(brokerIndex.keys))
	var errs []*ValueError
	for _, k := range brokerIndex.keys {
		text, _, set := l.lookup(k.Name)
		if !set {
			if text = k.Default; k.NoDefault || k.Derived != "" {
				continue
			}
		}
		v, err := k.Parse(text)
		if err != nil {
			// Settings of listeners are judged where a listener reads them; the other sasl settings have no effect.
			if !k.PerListener && !strings.HasPrefix(k.Name, "sasl.") {
				errs = append(errs, err.(*ValueError))
			}
			if k.NoDefault || k.Derived != "" {
				continue
			}
			// The default stands in for it, so that the others are judged, too.
			if v, err = k.Parse(k.Default); err != nil {
				continue
			}
		}
		values[k.Name] = v
	}
	b := &Broker{layers: l}
	b.fill(values)
	rules := slices.Concat(l.checkListenerSettings(), b.fillIdentity(values), b.fillAccess(values), b.fillDoors(values, l.host),
		b.fillLogins(), b.fillLinks(), b.fillArchive(values), b.needBootstrap(values), b.checkCluster())
	if len(rules) == 0 { // After an error in a listener's settings, single sign-on would wrongly report that no listener accepts tokens.
		rules = b.fillConsoleOIDC(values)
	}
	for _, err := range rules {
		if !slices.ContainsFunc(errs, func(e *ValueError) bool { return e.Key == err.Key }) {
			errs = append(errs, err)
		}
	}
	if len(errs) > 0 {
		return nil, errs
	}
	return b, nil
}

func limitsOf(v map[string]Value) Limits {
	slots, set := v[fetchSessionsKey]
	if !set {
		slots = v["max.connections"]
	}
	addressLimits, _ := parseAddressLimits(v[AddressLimitsKey].Text) // warnAddressLimits reports the skipped entries.
	return Limits{
		RequestBytesMax:     int(v["socket.request.max.bytes"].Int),
		QueuedRequestBytes:  v["queued.max.request.bytes"].Int,
		Connections:         int(v["max.connections"].Int),
		ConnectionsPerIP:    int(v["max.connections.per.ip"].Int),
		addressLimits:       addressLimits,
		ConnectionIdle:      connectionIdle(v["connections.max.idle.ms"].Int),
		FetchBytesMax:       int(v["fetch.max.bytes"].Int),
		FetchSessions:       int(slots.Int),
		MetricsPartitions:   int(v["admin.metrics.partitions.max"].Int),
		ControlledStopLimit: millis(v["controlled.shutdown.max.wait.ms"].Int),
	}
}

func (b *Broker) fill(v map[string]Value) {
	b.Limits = limitsOf(v)
	b.Signs = dropDetectionOf(v)
	b.TopicDefaults = TopicDefaults{
		Partitions:        int(v["num.partitions"].Int),
		ReplicationFactor: int(v["default.replication.factor"].Int),
		AutoCreateTopics:  v["auto.create.topics.enable"].Bool,
		DeleteTopics:      v["delete.topic.enable"].Bool,
	}
	b.Upkeep = Upkeep{
		RetentionCheckInterval: millis(v["log.retention.check.interval.ms"].Int),
		ProducerIDExpiration:   millis(v["producer.id.expiration.ms"].Int),
		ProducerBytesMax:       v["producer.state.max.bytes"].Int,
		ScrubBytesPerSecond:    v["scrub.bytes.per.second"].Int,
		ScrubInterval:          millis(v["scrub.interval.ms"].Int),
		Cleaner:                cleanerOf(v),
	}
	b.Groups = Groups{
		OffsetsPartitions:        int(v["offsets.topic.num.partitions"].Int),
		OffsetsReplicationFactor: int(v["offsets.topic.replication.factor"].Int),
		OffsetsSegmentBytes:      v["offsets.topic.segment.bytes"].Int,
		OffsetsRetention:         minutesOf(v[OffsetsRetentionKey].Int),
		OffsetsRetentionCheck:    millis(v["offsets.retention.check.interval.ms"].Int),
		OffsetsCommitTimeout:     millis(v["offsets.commit.timeout.ms"].Int),
		OffsetMetadataMax:        int(v["offset.metadata.max.bytes"].Int),
		InitialRebalanceDelay:    millis(v["group.initial.rebalance.delay.ms"].Int),
		MinSession:               millis(v["group.min.session.timeout.ms"].Int),
		MaxSession:               millis(v["group.max.session.timeout.ms"].Int),
		GroupMaxSize:             int(v["group.max.size"].Int),
	}
	b.Transactions = transactionsOf(v)
	b.Growth = growthOf(v)
	b.SlowBroker = millis(v[SlowBrokerKey].Int)
	b.MirrorWindowMax = millis(v["mirror.window.max.ms"].Int)
	b.ConsumerGroups = consumerGroupsOf(v)
	b.ShareGroups, b.StreamsGroups = shareGroupsOf(v), streamsGroupsOf(v)
	b.Cluster = Cluster{
		Role:              roleOf(v["process.roles"].List),
		Bootstrap:         v["bootstrap"].List,
		BootstrapAbsent:   v["bootstrap.absent"].List,
		WaitsIfAlone:      v[WaitIfAloneKey].Bool,
		SecretFile:        v["broker.secret.file"].Text,
		NetworkTrusted:    v["broker.network.trusted"].Bool,
		ReplicaLagMax:     millis(v["replica.lag.time.max.ms"].Int),
		ReplicaPush:       v["replica.push.enable"].Bool,
		ReplicaFetch:      replicaFetchOf(b.layers, v),
		TierReadRate:      v["remote.log.manager.fetch.max.bytes.per.second"].Int,
		LeaderThrottle:    v["leader.replication.throttled.rate"].Int,
		FollowerThrottle:  v["follower.replication.throttled.rate"].Int,
		Migrate:           v[MigrateKey].Bool,
		InSyncWait:        millis(v["ready.in.sync.wait.ms"].Int),
		HeartbeatInterval: millis(min(v["broker.heartbeat.interval.ms"].Int, v["broker.session.timeout.ms"].Int/heartbeatsPerSession)),
		SessionTimeout:    millis(v["broker.session.timeout.ms"].Int),
		BalanceLeaders:    v["auto.leader.rebalance.enable"].Bool,
		BalanceInterval:   time.Duration(v["leader.imbalance.check.interval.seconds"].Int) * time.Second,
	}
	b.fillAudit(v)
	b.AdminProfiles = v["admin.profiles"].Text
}

func (b *Broker) fillIdentity(v map[string]Value) []*ValueError {
	b.NodeID = kafka.NoBroker
	node, old := v["node.id"], v["broker.id"]
	switch {
	case node.Text != "" && old.Text != "" && old.Int != -1 && node.Int != old.Int:
		return []*ValueError{{Key: "broker.id", Value: old.Text, Cause: "differs from node.id=" + node.Text + "; remove it"}}
	case node.Text != "":
		b.NodeID = kafka.BrokerID(node.Int)
	case old.Text != "":
		b.NodeID = kafka.BrokerID(old.Int)
	}
	b.ClusterID, b.Rack = v["cluster.id"].Text, v["broker.rack"].Text
	b.Machine = v["machine.name"].Text
	if b.ClusterID != "" {
		if id, err := kafka.ParseUUID(b.ClusterID); err != nil || id.IsZero() {
			return []*ValueError{{Key: "cluster.id", Value: clip(b.ClusterID), Cause: "expected 22 characters of base64, as Kafka's random-uuid prints them"}}
		}
	}
	key, dirs := "log.dirs", v["log.dirs"].List
	if len(dirs) == 0 && v["log.dir"].Text != "" {
		key, dirs = "log.dir", v["log.dir"].List
	}
	if len(dirs) > 1 {
		return []*ValueError{{Key: key, Value: clip(strings.Join(dirs, ",")), Cause: fmt.Sprintf(
			"%d data directories are given, but a broker has only one: combine the disks in one file system (LVM, RAID, ZFS), or run one broker per disk", len(dirs))}}
	}
	if len(dirs) == 1 {
		b.DataDir = dirs[0]
	}
	return nil
}

// checkCluster refuses settings that contradict each other.
func (b *Broker) checkCluster() []*ValueError {
	for _, a := range b.BootstrapAbsent {
		if !slices.Contains(b.Bootstrap, a) {
			return []*ValueError{{Key: "bootstrap.absent", Value: clip(a), Cause: "it is not one of the addresses in bootstrap"}}
		}
	}
	if b.WaitsIfAlone && len(b.Bootstrap) == 0 {
		return []*ValueError{{Key: WaitIfAloneKey, Value: "true",
			Cause: "without bootstrap, a broker creates a cluster at once: set bootstrap=HOST:PORT,..., or remove this setting"}}
	}
	if text := b.layers.static[VotersKey]; text != "" { // in a file it would have no effect
		return []*ValueError{{Key: VotersKey, Value: clip(text), Cause: "the whole cluster shares this list: change it with `" +
			shell.Holdfast("cluster controllers").With("--set", clip(text)).String() + "` while the cluster is running"}}
	}
	for _, key := range append(FloorKeys(), SecurityModeKey) {
		if text := b.layers.static[key]; text != "" {
			cause := "the whole cluster shares it: run `" + shell.Holdfast("cluster config set", key+"="+clip(text)).String() +
				"` while the cluster is running"
			if key == SecurityModeKey && text == SecurityEnforce {
				cause += ". To enforce ACLs from the first start, replace this setting with authorizer.class.name=" + standardAuthorizer
			}
			return []*ValueError{{Key: key, Value: clip(text), Cause: cause}}
		}
	}
	if text := b.layers.static[DeletionPausedKey]; text != "" {
		return []*ValueError{{Key: DeletionPausedKey, Value: clip(text), Cause: "the whole cluster shares it: run " +
			"`holdfast cluster config set deletion.paused=true` while the cluster is running"}}
	}
	if b.Role == kafka.RoleBroker && len(b.Bootstrap) == 0 {
		return []*ValueError{{Key: "process.roles", Value: b.Role.String(), Cause: "a broker that is not a controller needs other members: list them in bootstrap=HOST:PORT,..."}}
	}
	return nil
}

// closedListeners are those that a broker has no use for: its controller speaks through
// the others. One that is only a controller may have nothing else.
func (b *Broker) closedListeners(v map[string]Value) []string {
	if !b.Role.HoldsPartitions() {
		return nil
	}
	return v["controller.listener.names"].List
}

// protocols is listener.security.protocol.map. As in Kafka, its default also makes the listeners of controllers
// PLAINTEXT, unless a listener is called after a protocol that is not.
func (b *Broker) protocols(v map[string]Value) []string {
	const key = "listener.security.protocol.map"
	list, controllers := splitList(v[key].Text), v["controller.listener.names"].List
	secure := func(item string) bool {
		item = strings.ToUpper(item)
		return strings.HasPrefix(item, "SSL") || strings.HasPrefix(item, "SASL")
	}
	if _, written := b.layers.static[key]; written || slices.ContainsFunc(slices.Concat(controllers, v["listeners"].List), secure) {
		return list
	}
	for _, name := range controllers {
		list = append(slices.Clip(list), name+":PLAINTEXT")
	}
	return list
}

func (b *Broker) fillDoors(v map[string]Value, host string) []*ValueError {
	list, refusal := listenerSettings{
		listeners: v["listeners"].List, advertised: v["advertised.listeners"].List, protocols: b.protocols(v),
		controllers: b.closedListeners(v), hostname: host, tls: b.layers.tls,
	}.resolve()
	if refusal != nil {
		return []*ValueError{refusal}
	}
	b.Listeners, b.InterBrokerListener = list, list[0].Name
	if refused := b.fillAdmin(v); refused != nil {
		return refused
	}
	wanted := v["inter.broker.listener.name"].Text
	if wanted == "" {
		return nil
	}
	for _, l := range list {
		if strings.EqualFold(l.Name, wanted) {
			b.InterBrokerListener = l.Name
			return nil
		}
	}
	if !b.Role.HoldsPartitions() { // Kafka's controllers are told the brokers' listener, and have none of that name
		return nil
	}
	return []*ValueError{{Key: "inter.broker.listener.name", Value: clip(wanted), Cause: "no listener has that name"}}
}

// String leaves out the settings, some of which are secret.
func (b *Broker) String() string { return fmt.Sprintf("the settings of broker %d", b.NodeID) }

// GoString is String.
func (b *Broker) GoString() string { return b.String() }
