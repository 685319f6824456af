package policy

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Values maps the setting names in config.PolicyKeys to values, in the canonical form that config.PolicyIn
// produces.
type Values = map[string]string

// BrokerValues holds one broker's own retention, compaction, durability and min ISR settings.
type BrokerValues struct {
	ID         kafka.BrokerID
	Unreported bool   // Unreported is true if the broker has not yet reported its configuration file to the controller.
	File       Values // File holds the values from the configuration file, including command-line flags and environment variables.
	Dynamic    Values // Dynamic holds the dynamic configuration that was set for this broker only.
}

// configured returns the broker's own value for a setting, and whether it has one. A per-broker dynamic value takes
// precedence over the file.
func (h BrokerValues) configured(key string) (string, bool) {
	if value, set := h.Dynamic[key]; set {
		return value, true
	}
	value, set := h.File[key]
	return value, set
}

// standalone returns the value that the broker would use if the cluster had no default: its own value, or else the
// built-in default.
func (h BrokerValues) standalone(key string) string {
	if value, set := h.configured(key); set {
		return value
	}
	return config.BuiltIn(key)
}

// Defaults holds everything that determines the retention, compaction, durability and min ISR of a topic without
// overrides.
type Defaults struct {
	Cluster Values // Cluster holds the cluster-wide dynamic defaults.
	Hosts   []BrokerValues
	// Stored holds the defaults that the metadata has derived from the brokers' files. It is nil until the first
	// are stored, and each broker uses its own defaults until then.
	Stored Values
	// Floor is the cluster's floor for topics. The brokers' files cannot lower a stored default below the floor.
	Floor config.Floor
	// lowered lists the settings whose stored default may become less safe, because a broker has lowered its value
	// since Read or Settled.
	lowered []string
}

// Read returns the Defaults in a metadata image.
func Read(image *meta.Image) Defaults {
	cluster := image.Config(meta.ClusterResource())
	d := Defaults{Cluster: config.PolicyIn(cluster), Floor: config.FloorOf(cluster)}
	if stored := image.Stored(); stored != nil {
		d.Stored = Values{}
		maps.Copy(d.Stored, stored.Values)
	}
	for _, b := range image.Hosts() {
		h := BrokerValues{ID: b.ID, Unreported: true, Dynamic: config.PolicyIn(image.Config(meta.BrokerResource(b.ID)))}
		if stated := image.Stated(b.ID); stated != nil {
			h.Unreported, h.File = false, stated.Values
		}
		d.Hosts = append(d.Hosts, h)
	}
	return d
}

// WithFile returns d as it is after broker `id` has reported the values in its configuration file.
func (d Defaults) WithFile(id kafka.BrokerID, file Values) Defaults {
	return d.withHost(id, func(h *BrokerValues) { h.Unreported, h.File = false, file })
}

// WithDynamic returns d as it is after the per-broker dynamic configuration of broker `id` was replaced by
// `settings`.
func (d Defaults) WithDynamic(id kafka.BrokerID, settings map[string]string) Defaults {
	return d.withHost(id, func(h *BrokerValues) { h.Dynamic = config.PolicyIn(settings) })
}

func (d Defaults) withHost(id kafka.BrokerID, change func(*BrokerValues)) Defaults {
	i := slices.IndexFunc(d.Hosts, func(h BrokerValues) bool { return h.ID == id })
	if i < 0 {
		return d
	}
	next := d
	next.Hosts, next.Stored = slices.Clone(d.Hosts), maps.Clone(d.Stored)
	change(&next.Hosts[i])
	for _, key := range next.Hosts[i].changedSince(d.Hosts[i]) {
		if next.filesKeepLess(key, d) {
			next.lowered = append(slices.Clip(next.lowered), key)
		}
		if _, noted := d.Stored[previousPrefix+key]; !noted && d.storedKeepsMore(key) {
			next.Stored[previousPrefix+key] = d.safestStandalone(key)
		}
	}
	return next
}

// previousPrefix, followed by a setting's name, is a key in the stored defaults that remembers what the brokers'
// files said before one of them changed. For example, suppose a removed broker left a stored retention of -1 and
// all files say one hour. If one file's value is raised or lost and then returns to one hour, that must not count
// as lowering the retention.
const previousPrefix = "before."

func (d Defaults) allConfigure(key string) bool { return len(d.configuredValues(key)) == len(d.Hosts) }

// storedKeepsMore reports whether every broker sets a value for `key`, and the stored default keeps more data than
// all these values.
func (d Defaults) storedKeepsMore(key string) bool {
	return d.Stored != nil && key != config.MinISRKey && d.allConfigure(key) && d.fromFiles(key) != safest(key, d.configuredValues(key))
}

// safestStandalone returns, among the values that the brokers would use if the cluster had no default, the one that
// keeps the most data.
func (d Defaults) safestStandalone(key string) string {
	values, _ := d.standaloneValues(key)
	return safest(key, values)
}

// filesKeepLess reports whether the brokers' files, taken together, keep less data than they did before one
// broker's change. The comparison is not with the stored default: with a stored retention of -1, a change from one
// hour to two is an increase, although two hours are less than the value in force.
func (d Defaults) filesKeepLess(key string, before Defaults) bool {
	if key == config.MinISRKey { // Min ISR deletes nothing, so its default changes as soon as all files agree.
		return true
	}
	now := d.safestStandalone(key)
	isBelow := func(earlier string) bool { return Safer(key, earlier, now) != now }
	agreed, noted := before.Stored[previousPrefix+key]
	return isBelow(before.safestStandalone(key)) && (!noted || isBelow(agreed))
}

// changedSince returns the settings whose value on this broker differs from `before`. A broker's first report
// counts as no change, so that a broker that replaces a lost broker cannot lower a default that the lost broker had
// kept high.
func (h BrokerValues) changedSince(before BrokerValues) []string {
	return slices.DeleteFunc(config.PolicyKeys(), func(key string) bool {
		was, wasSet := before.configured(key)
		is, isSet := h.configured(key)
		return before.Unreported || was == is && wasSet == isSet
	})
}

// Unreported returns the brokers that have not yet reported their configuration files to the controller.
func (d Defaults) Unreported() (ids []kafka.BrokerID) {
	for _, h := range d.Hosts {
		if h.Unreported {
			ids = append(ids, h.ID)
		}
	}
	return ids
}

// configuredValues returns the values of `key` on those brokers that set it explicitly.
func (d Defaults) configuredValues(key string) (values []string) {
	for _, h := range d.Hosts {
		if value, set := h.configured(key); set {
			values = append(values, value)
		}
	}
	return values
}

// InForce returns the defaults that every broker applies once stored defaults exist. Min ISR is omitted if it is
// derived from the replication factor, and a local retention if it is -2.
func (d Defaults) InForce() Values {
	values := Values{}
	for _, key := range config.PolicyKeys() {
		put(values, key, d.inForce(key))
	}
	return values
}

func (d Defaults) inForce(key string) string {
	dynamic, set := d.Cluster[key]
	switch {
	case key == config.MinISRKey:
		if _, valid := config.PolicyValue(key, dynamic); valid {
			return dynamic
		}
		return d.Stored[key]
	case !set:
		return d.fromFiles(key)
	}
	values := []string{dynamic}
	for _, h := range d.Hosts {
		if own, set := h.Dynamic[key]; set {
			values = append(values, own)
		}
	}
	return safest(key, values)
}

// fromFiles returns the default that applies if the cluster has no dynamic default: the safest of the stored
// default and the brokers' own values. It must not be used for min ISR.
func (d Defaults) fromFiles(key string) string {
	return safest(key, append(d.configuredValues(key), d.stored(key)))
}

// stored returns the stored default of a setting. If the value is missing, it returns the value that keeps all
// data, or "" for min ISR.
func (d Defaults) stored(key string) string {
	if value, set := d.Stored[key]; set || key == config.MinISRKey {
		return value
	}
	return keepsAll(key)
}

// put sets a value, unless the value is a derived min ISR or the built-in local retention.
func put(values Values, key, value string) {
	isImplied := key == config.MinISRKey && value == "" || config.IsLocalRetentionDefault(key) && value == keepsAll(key)
	if !isImplied {
		values[key] = value
	}
}

// Settled returns d with the defaults that should be stored in the metadata now. Nothing changes while any broker
// has not reported its file, because that file may keep more data. `minISR` is the value in the controller's file,
// or "", which was in force before the first defaults were stored.
func (d Defaults) Settled(minISR string) Defaults {
	if len(d.Hosts) == 0 || len(d.Unreported()) > 0 {
		return d
	}
	if d.Stored == nil {
		d.Stored, d.lowered = d.initial(minISR), config.PolicyKeys()
	}
	next := Values{}
	for _, key := range config.PolicyKeys() {
		value := d.next(key)
		put(next, key, value)
		decided := d.allConfigure(key) && !slices.ContainsFunc(d.configuredValues(key), func(v string) bool { return v != value })
		if before, noted := d.Stored[previousPrefix+key]; noted && !decided && value == d.stored(key) {
			next[previousPrefix+key] = before
		}
	}
	d.Stored, d.lowered = next, nil
	return d
}

// initial returns the first defaults to store: for each setting, the safest value that any broker uses. Min ISR is
// taken from `minISR`.
func (d Defaults) initial(minISR string) Values {
	values := Values{}
	for _, key := range config.PolicyKeys() {
		value := minISR
		if key != config.MinISRKey {
			value = d.safestStandalone(key)
		}
		put(values, key, value)
	}
	return values
}

func (d Defaults) next(key string) string {
	stated := d.configuredValues(key)
	switch {
	case len(stated) == 0:
		return Safer(key, d.stored(key), config.BuiltIn(key))
	case len(stated) < len(d.Hosts):
		return d.stored(key)
	case key == config.MinISRKey && slices.Min(stated) != slices.Max(stated):
		// Wait until all files agree: a single file with min ISR 3 would stop all writes at the next restart of a
		// broker.
		return d.stored(key)
	case !slices.Contains(d.lowered, key), d.isBelowFloor(key, safest(key, stated)):
		return safest(key, append(stated, d.stored(key)))
	}
	return safest(key, stated)
}

// isBelowFloor reports whether a default of durability or min ISR is below the floor for topics.
func (d Defaults) isBelowFloor(key, value string) bool {
	switch key {
	case config.DurabilityKey:
		return d.Floor.Fsync && value != config.DurabilityFsync.String()
	case config.MinISRKey:
		return limit(value) < uint64(d.Floor.MinISR)
	}
	return false
}

// IsSettled reports whether the stored defaults are up to date, so that Settled would not change them.
func (d Defaults) IsSettled() bool {
	next := d.Settled("").Stored
	return (next == nil) == (d.Stored == nil) && maps.Equal(next, d.Stored)
}
