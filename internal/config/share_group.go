package config

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// These are the keys of the per-group settings of share groups.
const (
	ShareSessionKey       = "share.session.timeout.ms"
	ShareHeartbeatKey     = "share.heartbeat.interval.ms"
	ShareLockKey          = "share.record.lock.duration.ms"
	ShareDeliveryLimitKey = "share.delivery.count.limit"
	ShareInFlightKey      = "share.partition.max.record.locks"
	ShareIsolationKey     = "share.isolation.level"
	ShareResetKey         = "share.auto.offset.reset"
	ShareRenewKey         = "share.renew.acknowledge.enable"
	ShareBackoffKey       = "share.retry.backoff.ms"
	ShareBackoffMaxKey    = "share.retry.backoff.max.ms"
	DeadLetterTopicKey    = "errors.deadletterqueue.topic.name"
	DeadLetterCopyKey     = "errors.deadletterqueue.copy.record.enable"
)

// DeadLettersKey is the topic setting that allows a topic to be used as a dead letter queue.
const DeadLettersKey = "errors.deadletterqueue.group.enable"

// DeadLetterPrefixKey is the broker setting for the prefix that the names of dead letter topics must have.
const DeadLetterPrefixKey = "errors.deadletterqueue.topic.name.prefix"

// These hard limits for share groups apply regardless of the bounds that brokers configure.
const (
	// deliveryLimitMin is 2 because a record's last delivery is made in isolation, after at least one normal
	// delivery.
	deliveryLimitMin = 2
	inFlightLimitMax = 10_000 // inFlightLimitMax keeps the state of a share-partition small enough to fit into one record.
)

// These are the defaults and bounds of a share group's redelivery backoff, in milliseconds. No broker setting
// changes them.
var (
	shareBackoff    = Bounded{Max: 86_400_000}
	shareBackoffMax = Bounded{Default: 600_000, Max: shareBackoff.Max}
)

var shareBrokerTable = []Key{
	{Name: "group.share.session.timeout.ms", Type: Int, Default: "45000", Rule: atLeast(1), Importance: Medium,
		Travel: compared.affecting(plainShareGroups),
		Doc:    "How long a member of a share group may be silent before it is removed."},
	{Name: "group.share.min.session.timeout.ms", Type: Int, Default: "45000", Rule: atLeast(1), Importance: Medium, Travel: local,
		Doc: "The shortest share.session.timeout.ms that a single group may be given."},
	{Name: "group.share.max.session.timeout.ms", Type: Int, Default: "60000", Rule: atLeast(1), Importance: Medium, Travel: local,
		Doc: "The longest share.session.timeout.ms that a single group may be given."},
	{Name: "group.share.heartbeat.interval.ms", Type: Int, Default: "5000", Rule: atLeast(1), Importance: Medium,
		Travel: compared.affecting(plainShareGroups),
		Doc:    "How often a member of a share group sends a heartbeat."},
	{Name: "group.share.min.heartbeat.interval.ms", Type: Int, Default: "5000", Rule: atLeast(1), Importance: Medium, Travel: local,
		Doc: "The shortest share.heartbeat.interval.ms that a single group may be given."},
	{Name: "group.share.max.heartbeat.interval.ms", Type: Int, Default: "15000", Rule: atLeast(1), Importance: Medium, Travel: local,
		Doc: "The longest share.heartbeat.interval.ms that a single group may be given."},
	{Name: "group.share.record.lock.duration.ms", Type: Int, Default: "30000", Rule: between(1000, 3_600_000), Importance: Medium,
		Travel: compared.affecting(plainShareGroups),
		Doc:    "How long a member of a share group may hold a record before it goes to another."},
	{Name: "group.share.min.record.lock.duration.ms", Type: Int, Default: "15000", Rule: between(1000, 30_000), Importance: Medium,
		Travel: local,
		Doc:    "The shortest share.record.lock.duration.ms that a single group may be given."},
	{Name: "group.share.max.record.lock.duration.ms", Type: Int, Default: "3600000", Rule: between(30_000, 3_600_000), Travel: local,
		Importance: Medium, Doc: "The longest share.record.lock.duration.ms that a single group may be given."},
	{Name: "group.share.delivery.count.limit", Type: Int, Default: "5", Rule: between(deliveryLimitMin, 10), Importance: Medium,
		Travel: compared.affecting(plainShareGroups),
		Doc:    "How often a share group is given a record before it goes to the dead letter topic, or is dropped."},
	{Name: "group.share.min.delivery.count.limit", Type: Int, Default: "2", Rule: between(deliveryLimitMin, 5), Importance: Medium,
		Travel: local,
		Doc:    "The lowest share.delivery.count.limit that a single group may be given."},
	{Name: "group.share.max.delivery.count.limit", Type: Int, Default: "10", Rule: between(5, 25), Importance: Medium, Travel: local,
		Doc: "The highest share.delivery.count.limit that a single group may be given."},
	{Name: "group.share.partition.max.record.locks", Type: Int, Default: "2000", Rule: between(100, inFlightLimitMax), Importance: Medium,
		Travel: compared.affecting(plainShareGroups),
		Doc:    "How many records of a partition may be delivered to a share group and not finished."},
	{Name: "group.share.min.partition.max.record.locks", Type: Int, Default: "100", Rule: between(100, 2000), Importance: Medium,
		Travel: local,
		Doc:    "The lowest share.partition.max.record.locks that a single group may be given."},
	{Name: "group.share.max.partition.max.record.locks", Type: Int, Default: "4000", Rule: between(2000, inFlightLimitMax), Travel: local,
		Importance: Medium, Doc: "The highest share.partition.max.record.locks that a single group may be given."},
	{Name: "group.share.max.size", Type: Int, Default: "200", Rule: between(1, 1000), Importance: Medium,
		Travel: compared.affecting("large share groups").unlessHigher(),
		Doc:    "The maximum number of members of a share group."},
	{Name: "group.share.max.share.sessions", Type: Int, Default: "2000", Rule: atLeast(1), Importance: Medium,
		Travel: compared.affecting("large share groups").unlessHigher(),
		Doc:    "The maximum number of share sessions on a broker. A member has one on each broker that it reads from."},
	{Name: DeadLetterPrefixKey, Type: String, Default: "dlq.", Importance: Medium,
		Travel: compared.affecting("the names of dead letter topics"),
		Doc:    "How the name of a share group's dead letter topic has to begin. Empty allows any name."},
}

var shareGroupTable = []Key{
	{Name: ShareSessionKey, Type: Int, Default: "45000", Rule: atLeast(1), Importance: Medium, Dynamic: true, Travel: copied,
		Broker: one("group." + ShareSessionKey), Doc: "How long a member of a share group may be silent before it is removed."},
	{Name: ShareHeartbeatKey, Type: Int, Default: "5000", Rule: atLeast(1), Importance: Medium, Dynamic: true, Travel: copied,
		Broker: one("group." + ShareHeartbeatKey), Doc: "How often a member of a share group sends a heartbeat."},
	{Name: ShareLockKey, Type: Int, Default: "30000", Rule: atLeast(1000), Importance: Medium, Dynamic: true, Travel: copied,
		Broker: one("group." + ShareLockKey), Doc: "How long a member of a share group may hold a record before it goes to another."},
	{Name: ShareDeliveryLimitKey, Type: Int, Default: "5", Rule: atLeast(deliveryLimitMin), Importance: Medium, Dynamic: true,
		Travel: copied,
		Broker: one("group." + ShareDeliveryLimitKey),
		Doc:    "How often a share group is given a record before it goes to the dead letter topic, or is dropped."},
	{Name: ShareInFlightKey, Type: Int, Default: "2000", Rule: atLeast(100), Importance: Medium, Dynamic: true, Travel: copied,
		Broker: one("group." + ShareInFlightKey),
		Doc:    "How many records of a partition may be delivered to a share group and not finished."},
	{Name: ShareIsolationKey, Type: String, Default: "read_uncommitted", Rule: oneOf("read_committed", "read_uncommitted"), Travel: copied,
		Importance: Medium, Dynamic: true, Doc: "With read_committed, a share group gets no records of open or aborted transactions."},
	{Name: ShareResetKey, Type: String, Default: "latest", Importance: Medium, Dynamic: true, Travel: copied,
		Rule: Rule{Text: "latest, earliest or by_duration:PnDTnHnMn.nS", Check: checkShareReset},
		Doc:  "Where a share group begins in a topic that it has not read before. by_duration:PT1H is an hour back."},
	{Name: ShareRenewKey, Type: Bool, Default: "true", Importance: Medium, Dynamic: true, Travel: copied,
		Doc: "Whether members of a share group may renew their locks."},
	{Name: ShareBackoffKey, Type: Int, Default: "0", Rule: between(0, shareBackoff.Max), Importance: Medium, Dynamic: true, Travel: copied,
		Doc: "How long a record waits after its first failed attempt in a share group. The pause doubles with each further one. " +
			"With 0 it is delivered again at once, as in Kafka."},
	{Name: ShareBackoffMaxKey, Type: Int, Default: "600000", Rule: between(0, shareBackoffMax.Max), Importance: Medium, Dynamic: true,
		Travel: copied,
		Doc:    "The longest pause before a failed record is delivered again."},
	{Name: DeadLetterTopicKey, Type: String, Importance: Medium, Dynamic: true, Travel: copied,
		Doc: "The topic for records that a share group rejects, or fails on too often. Without one they are dropped, and counted. " +
			"Changing it needs Alter on the cluster."},
	{Name: DeadLetterCopyKey, Type: Bool, Default: "true", Importance: Medium, Dynamic: true, Travel: copied,
		Doc: "Whether a dead letter holds the record's key, value and headers, or only says where the record is."},
}

// Bounded holds the broker's default for a numeric per-group setting, and the bounds for a group's override.
type Bounded struct{ Default, Min, Max int64 }

// effective returns the group's override of `key` clamped to the bounds, or the default if there is no valid
// override. Clamping is needed because this broker's bounds may differ from the bounds that the controller had when
// it accepted the value.
func (b Bounded) effective(overrides map[string]string, key string) int64 {
	n, err := strconv.ParseInt(overrides[key], 10, 32)
	if err != nil {
		return b.Default
	}
	return max(b.Min, min(n, b.Max))
}

// ShareGroups holds a broker's settings for share groups (KIP-932).
type ShareGroups struct {
	MaxSize, MaxSessions int
	DeadLetterPrefix     string

	SessionMs, HeartbeatMs, LockMs Bounded
	DeliveryLimit, InFlightLimit   Bounded
}

// boundedOf returns the broker's default and bounds for the per-group setting `key`.
func boundedOf(v map[string]Value, key string) Bounded {
	least, most := boundKeys(key)
	return Bounded{Default: v["group."+key].Int, Min: v[least].Int, Max: v[most].Int}
}

func shareGroupsOf(v map[string]Value) ShareGroups {
	return ShareGroups{
		MaxSize:          int(v["group.share.max.size"].Int),
		MaxSessions:      int(v["group.share.max.share.sessions"].Int),
		DeadLetterPrefix: v[DeadLetterPrefixKey].Text,
		SessionMs:        boundedOf(v, ShareSessionKey),
		HeartbeatMs:      boundedOf(v, ShareHeartbeatKey),
		LockMs:           boundedOf(v, ShareLockKey),
		DeliveryLimit:    boundedOf(v, ShareDeliveryLimitKey),
		InFlightLimit:    boundedOf(v, ShareInFlightKey),
	}
}

// ShareGroup holds the effective settings of one share group.
type ShareGroup struct {
	SessionTimeout, HeartbeatInterval, LockDuration time.Duration
	Backoff, BackoffMax                             time.Duration
	DeliveryLimit, InFlightLimit                    int
	ReadCommitted, Renew, CopyRecord                bool
	Reset                                           ShareReset
	// If DeadLetterTopic is empty, records that cannot be delivered are dropped.
	DeadLetterTopic string
}

// ShareReset is the parsed share.auto.offset.reset: where a share group starts in a topic that the group has not
// read before. The zero value means latest.
type ShareReset struct {
	Earliest bool
	Back     time.Duration // If Back is positive, the group starts at the first record that is at most Back old (by_duration).
}

// ShareGroupInForce returns the effective settings of a share group. The overrides must be in the canonical form
// that ResolveGroup returns.
func (b *Broker) ShareGroupInForce(overrides map[string]string) ShareGroup {
	s := &b.ShareGroups
	session := millis(s.SessionMs.effective(overrides, ShareSessionKey))
	g := ShareGroup{
		SessionTimeout:    session,
		HeartbeatInterval: heartbeatWithin(session, millis(s.HeartbeatMs.effective(overrides, ShareHeartbeatKey))),
		LockDuration:      millis(s.LockMs.effective(overrides, ShareLockKey)),
		Backoff:           millis(shareBackoff.effective(overrides, ShareBackoffKey)),
		BackoffMax:        millis(shareBackoffMax.effective(overrides, ShareBackoffMaxKey)),
		DeliveryLimit:     int(max(s.DeliveryLimit.effective(overrides, ShareDeliveryLimitKey), deliveryLimitMin)),
		InFlightLimit:     int(min(s.InFlightLimit.effective(overrides, ShareInFlightKey), inFlightLimitMax)),
		ReadCommitted:     overrides[ShareIsolationKey] == "read_committed",
		Renew:             overrides[ShareRenewKey] != "false",
		CopyRecord:        overrides[DeadLetterCopyKey] != "false",
		DeadLetterTopic:   overrides[DeadLetterTopicKey],
	}
	if text, set := overrides[ShareResetKey]; set {
		var err error
		if g.Reset, err = parseShareReset(text); err != nil {
			// Another version stored a value that this version cannot parse. Starting at the earliest offset skips
			// no records.
			g.Reset = ShareReset{Earliest: true}
		}
	}
	return g
}

// isoDuration matches the unsigned ISO 8601 durations that Java's Duration.parse accepts: days, hours, minutes and
// fractional seconds.
var isoDuration = regexp.MustCompile(`^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:[.,]\d{0,9})?)S)?)?$`)

func parseShareReset(text string) (ShareReset, error) {
	if text == "latest" || text == "earliest" {
		return ShareReset{Earliest: text == "earliest"}, nil
	}
	period, named := strings.CutPrefix(text, "by_duration:")
	period = strings.ToUpper(period)
	parts := isoDuration.FindStringSubmatch(period)
	if !named || parts == nil || period == "P" || strings.HasSuffix(period, "T") {
		return ShareReset{}, errors.New("expected latest, earliest, or a duration of ISO 8601 such as by_duration:P1DT12H")
	}
	days, err := time.ParseDuration("0" + parts[1] + "h")
	rest, restErr := time.ParseDuration(fmt.Sprintf("0%sh0%sm0%ss", parts[2], parts[3], strings.Replace(parts[4], ",", ".", 1)))
	if err != nil || restErr != nil || days > (Unbounded-rest)/24 {
		return ShareReset{Back: Unbounded}, nil // The syntax is valid, so the duration is merely too long for a time.Duration.
	}
	return ShareReset{Back: 24*days + rest}, nil
}

func checkShareReset(v Value) error {
	_, err := parseShareReset(v.Text)
	return err
}
