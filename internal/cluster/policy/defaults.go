package policy

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Values are settings by the names in config.PolicyKeys, as config.PolicyIn writes them.
type Values = map[string]string

// Host is what one broker says.
type Host struct {
	ID      kafka.BrokerID
	Unheard bool   // it has not stated its file yet
	File    Values // with flags and environment
	Dynamic Values // set over the wire for it alone
}

// states is the value that counts as that of the broker's file.
func (h Host) states(key string) (string, bool) {
	if value, set := h.Dynamic[key]; set {
		return value, true
	}
	value, set := h.File[key]
	return value, set
}

// alone is the value that the broker would use if the cluster had no default.
func (h Host) alone(key string) string {
	if value, set := h.states(key); set {
		return value
	}
	return config.BuiltIn(key)
}

// Defaults is all that decides the policy of a topic that sets none.
type Defaults struct {
	Cluster Values // dynamic
	Hosts   []Host
	Stored  Values // nil: none yet, and each broker has its own defaults
	// lowered are the settings whose stored default may fall, because of what a broker has stated since Read or Settled.
	lowered []string
}

// Read takes them from an image.
func Read(image *meta.Image) Defaults {
	d := Defaults{Cluster: config.PolicyIn(image.Config(meta.ClusterResource()))}
	if stored := image.Stored(); stored != nil {
		d.Stored = Values{}
		maps.Copy(d.Stored, stored.Values)
	}
	for _, b := range image.Hosts() {
		h := Host{ID: b.ID, Unheard: true, Dynamic: config.PolicyIn(image.Config(meta.BrokerResource(b.ID)))}
		if stated := image.Stated(b.ID); stated != nil {
			h.Unheard, h.File = false, stated.Values
		}
		d.Hosts = append(d.Hosts, h)
	}
	return d
}

// WithFile returns d after a broker has stated its file.
func (d Defaults) WithFile(id kafka.BrokerID, file Values) Defaults {
	return d.withHost(id, func(h *Host) { h.Unheard, h.File = false, file })
}

// WithDynamic returns d after a broker has got other dynamic settings of its own.
func (d Defaults) WithDynamic(id kafka.BrokerID, settings map[string]string) Defaults {
	return d.withHost(id, func(h *Host) { h.Dynamic = config.PolicyIn(settings) })
}

func (d Defaults) withHost(id kafka.BrokerID, change func(*Host)) Defaults {
	i := slices.IndexFunc(d.Hosts, func(h Host) bool { return h.ID == id })
	if i < 0 {
		return d
	}
	next := d
	next.Hosts, next.Stored = slices.Clone(d.Hosts), maps.Clone(d.Stored)
	change(&next.Hosts[i])
	for _, key := range next.Hosts[i].changedSince(d.Hosts[i]) {
		if next.asksForLess(key, d) {
			next.lowered = append(slices.Clip(next.lowered), key)
		}
		if _, noted := d.Stored[agreedBefore+key]; !noted && d.outlivesFiles(key) {
			next.Stored[agreedBefore+key] = d.ofFilesAlone(key)
		}
	}
	return next
}

// agreedBefore, with the name of a setting, is a note among the stored defaults: what the files said until one of them
// changed. With a stored -1 from a broker that has left, an hour that is raised or lost, and comes back, is no change.
const agreedBefore = "before."

func (d Defaults) allState(key string) bool { return len(d.stated(key)) == len(d.Hosts) }

// outlivesFiles reports whether all brokers state a value, and the stored default keeps more.
func (d Defaults) outlivesFiles(key string) bool {
	return d.Stored != nil && key != config.MinISRKey && d.allState(key) && d.fromFiles(key) != safest(key, d.stated(key))
}

// ofFilesAlone is the safest value that any broker would use if the cluster had no default.
func (d Defaults) ofFilesAlone(key string) string {
	values, _ := d.opinions(key)
	return safest(key, values)
}

// asksForLess reports whether the files together keep less than before a broker's change. With a stored -1, an hour
// that becomes two hours asks for more, although two hours are less than what is in force.
func (d Defaults) asksForLess(key string, before Defaults) bool {
	if key == config.MinISRKey { // it deletes nothing, and follows when all files agree
		return true
	}
	now := d.ofFilesAlone(key)
	isBelow := func(earlier string) bool { return Safer(key, earlier, now) != now }
	agreed, noted := before.Stored[agreedBefore+key]
	return isBelow(before.ofFilesAlone(key)) && (!noted || isBelow(agreed))
}

// changedSince lists the settings of which the broker states another value. Its first statement changes nothing:
// a broker that joins in place of a lost one must not finish what the loss began.
func (h Host) changedSince(before Host) []string {
	return slices.DeleteFunc(config.PolicyKeys(), func(key string) bool {
		was, wasSet := before.states(key)
		is, isSet := h.states(key)
		return before.Unheard || was == is && wasSet == isSet
	})
}

// Unheard lists the brokers that have not stated their files.
func (d Defaults) Unheard() (ids []kafka.BrokerID) {
	for _, h := range d.Hosts {
		if h.Unheard {
			ids = append(ids, h.ID)
		}
	}
	return ids
}

// stated are the values of the brokers that state one.
func (d Defaults) stated(key string) (values []string) {
	for _, h := range d.Hosts {
		if value, set := h.states(key); set {
			values = append(values, value)
		}
	}
	return values
}

// InForce are the defaults that every broker obeys once some are stored. A derived min ISR is left out.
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

// fromFiles is the default where the cluster has no dynamic one, of a setting other than min ISR.
func (d Defaults) fromFiles(key string) string {
	return safest(key, append(d.stated(key), d.stored(key)))
}

// stored keeps everything where a value is missing.
func (d Defaults) stored(key string) string {
	if value, set := d.Stored[key]; set || key == config.MinISRKey {
		return value
	}
	return keepsAll(key)
}

func put(values Values, key, value string) {
	if key != config.MinISRKey || value != "" {
		values[key] = value
	}
}

// Settled returns d with the defaults that are to be stored now. Nothing changes while a broker is unheard:
// its file may keep more. minISR is that of the controller's file, or empty; it was in force before the first
// defaults.
func (d Defaults) Settled(minISR string) Defaults {
	if len(d.Hosts) == 0 || len(d.Unheard()) > 0 {
		return d
	}
	if d.Stored == nil {
		d.Stored, d.lowered = d.first(minISR), config.PolicyKeys()
	}
	next := Values{}
	for _, key := range config.PolicyKeys() {
		put(next, key, d.next(key))
		decided := d.allState(key) && !slices.ContainsFunc(d.stated(key), func(v string) bool { return v != next[key] })
		if before, noted := d.Stored[agreedBefore+key]; noted && !decided && next[key] == d.stored(key) {
			next[agreedBefore+key] = before
		}
	}
	d.Stored, d.lowered = next, nil
	return d
}

// first are the safest values that any broker uses.
func (d Defaults) first(minISR string) Values {
	values := Values{}
	for _, key := range config.PolicyKeys() {
		value := minISR
		if key != config.MinISRKey {
			value = d.ofFilesAlone(key)
		}
		put(values, key, value)
	}
	return values
}

func (d Defaults) next(key string) string {
	stated := d.stated(key)
	switch {
	case len(stated) == 0:
		return Safer(key, d.stored(key), config.BuiltIn(key))
	case len(stated) < len(d.Hosts):
		return d.stored(key)
	case key == config.MinISRKey && slices.Min(stated) != slices.Max(stated):
		return d.stored(key) // one file with a 3 would stop all writes at the next restart of a broker
	case !slices.Contains(d.lowered, key):
		return safest(key, append(stated, d.stored(key)))
	}
	return safest(key, stated)
}

// IsSettled reports whether Settled would store nothing new.
func (d Defaults) IsSettled() bool {
	next := d.Settled("").Stored
	return (next == nil) == (d.Stored == nil) && maps.Equal(next, d.Stored)
}
