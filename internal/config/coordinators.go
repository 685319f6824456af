package config

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Transactions holds the settings of the transaction coordinator and of the __transaction_state topic.
type Transactions struct {
	Partitions        int
	ReplicationFactor int // 0 means the same as __consumer_offsets.
	MinISR            int // MinISR applies only if it exceeds the min.insync.replicas that the topic would otherwise have.
	SegmentBytes      int64
	MaxTimeout        time.Duration
	IDExpiration      time.Duration
}

// ConsumerGroups holds the broker's settings for groups that use the consumer protocol (KIP-848).
type ConsumerGroups struct {
	Session, Heartbeat time.Duration
	// The minimum and maximum values bound the per-group overrides of the session timeout and the heartbeat
	// interval.
	MinSession, MaxSession     time.Duration
	MinHeartbeat, MaxHeartbeat time.Duration
	MaxSize                    int
	Assignors                  []string // The first assignor is the default.
	// Upgrade is true if a non-empty group may migrate from the classic protocol to the consumer protocol.
	// Downgrade is true if such a group may migrate back.
	Upgrade, Downgrade bool
}

// IDExpirationKey is the setting for how long the coordinator remembers an idle transactional id.
const IDExpirationKey = "transactional.id.expiration.ms"

var coordinatorsTable = []Key{
	{Name: "transaction.state.log.num.partitions", Type: Int, Default: "50", Importance: High, Travel: local,
		Doc: "The partitions of the internal topic of transactions, 1,000 at most. It applies when the topic is created."},
	{Name: "transaction.state.log.replication.factor", Type: Short, Derived: internalFactor, Importance: High, Travel: local,
		Doc: "The replication factor of the internal topic of transactions. It never has fewer replicas than that of consumer groups."},
	{Name: "transaction.state.log.min.isr", Type: Int, Derived: "as min.insync.replicas", Importance: High, Travel: local,
		Doc: "The min ISR of the internal topic of transactions, if that is more than it would have; at most its replicas. " +
			"It is stored as the topic's min.insync.replicas, unless the topic has one."},
	{Name: "transaction.state.log.segment.bytes", Type: Int, Default: "104857600", Importance: High, Travel: local,
		Doc: "The segment size of the internal topic of transactions, 1 MiB at least. It applies when the topic is created."},
	{Name: "transaction.max.timeout.ms", Type: Int, Default: "900000", Rule: atLeast(1), Importance: High,
		Travel: compared.affecting("long transactions").unlessHigher(),
		Doc:    "The longest transaction.timeout.ms that a producer may ask for."},
	{Name: IDExpirationKey, Type: Int, Default: "604800000", Rule: atLeast(1), Importance: High, Dynamic: true,
		Travel: compared.affecting("transactional producers that pause").unlessHigher(),
		Doc:    "How long a transactional id is remembered after its last transaction. A lower value takes effect within ten minutes."},
	{Name: "group.consumer.session.timeout.ms", Type: Int, Default: "45000", Rule: atLeast(1), Importance: Medium,
		Travel: compared.affecting("groups with group.protocol=consumer"),
		Doc:    "How long a member with group.protocol=consumer may be silent before its partitions go to others."},
	{Name: "group.consumer.min.session.timeout.ms", Type: Int, Default: "45000", Rule: atLeast(1), Importance: Medium, Travel: local,
		Doc: "The shortest consumer.session.timeout.ms that a single group may be given."},
	{Name: "group.consumer.max.session.timeout.ms", Type: Int, Default: "60000", Rule: atLeast(1), Importance: Medium, Travel: local,
		Doc: "The longest consumer.session.timeout.ms that a single group may be given."},
	{Name: "group.consumer.heartbeat.interval.ms", Type: Int, Default: "5000", Rule: atLeast(1), Importance: Medium,
		Travel: compared.affecting("groups with group.protocol=consumer"),
		Doc:    "How often a member with group.protocol=consumer sends a heartbeat."},
	{Name: "group.consumer.min.heartbeat.interval.ms", Type: Int, Default: "5000", Rule: atLeast(1), Importance: Medium, Travel: local,
		Doc: "The shortest consumer.heartbeat.interval.ms that a single group may be given."},
	{Name: "group.consumer.max.heartbeat.interval.ms", Type: Int, Default: "15000", Rule: atLeast(1), Importance: Medium, Travel: local,
		Doc: "The longest consumer.heartbeat.interval.ms that a single group may be given."},
	{Name: "group.consumer.max.size", Type: Int, Default: "2147483647", Rule: atLeast(1), Importance: Medium,
		Travel: compared.affecting("large groups").unlessHigher(),
		Doc:    "The maximum number of members of a group with group.protocol=consumer."},
	{Name: "group.consumer.assignors", Type: List, Default: "uniform,range", Importance: Medium,
		Travel: compared.affecting("groups with group.protocol=consumer"),
		Rule:   Rule{Text: "with uniform or range among them", Check: checkAssignors},
		Doc:    "The assignors that members may choose: uniform and range. The first is the default. Other names are skipped."},
	{Name: "group.consumer.migration.policy", Type: String, Default: "bidirectional", Importance: Medium,
		Travel: compared.affecting("groups that change their group.protocol"),
		Rule:   Rule{Text: "bidirectional, upgrade, downgrade or disabled", Check: migrationPolicy},
		Doc:    "In which directions a group with members may change between the classic protocol and the consumer protocol."},
}

// transactionsOf builds the transaction settings. It clamps out-of-range values instead of rejecting them, because
// older versions ignored these settings and their configuration files must stay valid.
func transactionsOf(v map[string]Value) Transactions {
	return Transactions{
		Partitions:        int(min(max(v["transaction.state.log.num.partitions"].Int, 1), 1000)),
		ReplicationFactor: int(v["transaction.state.log.replication.factor"].Int),
		MinISR:            int(v["transaction.state.log.min.isr"].Int),
		SegmentBytes:      max(v["transaction.state.log.segment.bytes"].Int, 1<<20),
		MaxTimeout:        millis(v["transaction.max.timeout.ms"].Int),
		IDExpiration:      millis(v[IDExpirationKey].Int),
	}
}

func consumerGroupsOf(v map[string]Value) ConsumerGroups {
	policy := strings.ToLower(v["group.consumer.migration.policy"].Text)
	return ConsumerGroups{
		Session:      millis(v["group.consumer.session.timeout.ms"].Int),
		MinSession:   millis(v["group.consumer.min.session.timeout.ms"].Int),
		MaxSession:   millis(v["group.consumer.max.session.timeout.ms"].Int),
		Heartbeat:    millis(v["group.consumer.heartbeat.interval.ms"].Int),
		MinHeartbeat: millis(v["group.consumer.min.heartbeat.interval.ms"].Int),
		MaxHeartbeat: millis(v["group.consumer.max.heartbeat.interval.ms"].Int),
		MaxSize:      int(v["group.consumer.max.size"].Int),
		Assignors:    assignorsOf(v["group.consumer.assignors"].List),
		Upgrade:      policy == "bidirectional" || policy == "upgrade",
		Downgrade:    policy == "bidirectional" || policy == "downgrade",
	}
}

// assignorsOf returns the assignors in `list` that Holdfast implements. It also accepts Kafka's class names, such
// as org.apache.kafka.coordinator.group.assignor.RangeAssignor.
func assignorsOf(list []string) (known []string) {
	for _, name := range list {
		name = strings.TrimPrefix(name, "org.apache.kafka.coordinator.group.assignor.")
		name = strings.ToLower(strings.TrimSuffix(name, "Assignor"))
		if (name == "uniform" || name == "range") && !slices.Contains(known, name) {
			known = append(known, name)
		}
	}
	return known
}

func checkAssignors(v Value) error {
	if len(assignorsOf(v.List)) == 0 {
		return errors.New("must name uniform or range")
	}
	return nil
}

// dropUnusable removes the coordinator settings with invalid values from `static`, and returns a warning for each.
// The values are not rejected, because older versions ignored these settings and their configuration files must
// stay valid.
func dropUnusable(static, origins map[string]string) (warnings []Warning) {
	for _, k := range slices.Concat(coordinatorsTable, shareBrokerTable, streamsBrokerTable) {
		text, set := static[k.Name]
		if !set {
			continue
		}
		if _, err := k.Parse(text); err == nil {
			continue
		}
		delete(static, k.Name)
		instead := "the default applies: " + cmp.Or(k.Default, k.Derived)
		// Expiry deletes transactional ids, and an invalid value such as -1 may have meant "never". Use the maximum
		// instead of the default.
		if k.Name == IDExpirationKey {
			static[k.Name] = strconv.Itoa(math.MaxInt32)
			instead = "the largest applies: " + static[k.Name]
		}
		// The warning does not quote the value, because the value may be a secret from a config provider.
		why := fmt.Sprintf("the value is not valid (%s), so %s", strings.TrimSuffix(k.Type.String()+", "+k.Rule.Text, ", "), instead)
		warnings = append(warnings, noEffect(k.Name, origins[k.Name], why))
	}
	return warnings
}

// migrationPolicy validates group.consumer.migration.policy. The comparison ignores case, as in Kafka.
func migrationPolicy(v Value) error {
	v.Text = strings.ToLower(v.Text)
	return oneOf("bidirectional", "upgrade", "downgrade", "disabled").check(v)
}
