package meta

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// StatedDefaults is the metadata record of the topic policy defaults, such as retention, in one broker's
// configuration file. It replaces the broker's previous record and is removed when the broker is unregistered.
type StatedDefaults struct {
	Broker kafka.BrokerID
	Values map[string]string // Values is keyed by broker setting name. It is nil if the file sets no defaults.
}

// StoredDefaults is the metadata record of the topic policy defaults that the cluster remembers, even if the
// brokers' configuration files change or disappear.
type StoredDefaults struct {
	Values map[string]string
}

// DefaultsMax is the maximum number of values in a StatedDefaults or StoredDefaults record.
const DefaultsMax = 100

// defaults holds the topic policy defaults of a metadata image: each broker's reported values and the cluster's
// stored values.
type defaults struct {
	stated map[kafka.BrokerID]*StatedDefaults
	stored *StoredDefaults
}

// Stated returns the defaults that the broker last reported from its configuration file, or nil if it never has.
func (i *Image) Stated(id kafka.BrokerID) *StatedDefaults { return i.defaults.stated[id] }

// Stored returns the topic policy defaults that the cluster remembers, or nil if none are stored yet.
func (i *Image) Stored() *StoredDefaults { return i.defaults.stored }

// Kind implements Record.
func (*StatedDefaults) Kind() Kind { return KindStatedDefaults }

// Kind implements Record.
func (*StoredDefaults) Kind() Kind { return KindStoredDefaults }

func (*StatedDefaults) version() uint8 { return 1 }
func (*StoredDefaults) version() uint8 { return 1 }

func (s *StatedDefaults) body(dst []byte) []byte {
	return appendValues(bin.AppendUvarint(dst, uint32(s.Broker)), s.Values)
}

func decodeStatedDefaults(_ uint8, r *bin.Reader) *StatedDefaults {
	return &StatedDefaults{Broker: kafka.BrokerID(bounded(r, math.MaxInt32)), Values: decodeValues(r)}
}

func (s *StoredDefaults) body(dst []byte) []byte { return appendValues(dst, s.Values) }

func decodeStoredDefaults(_ uint8, r *bin.Reader) *StoredDefaults {
	return &StoredDefaults{Values: decodeValues(r)}
}

func appendValues(dst []byte, values map[string]string) []byte {
	dst = bin.AppendUvarint(dst, uint32(len(values)))
	for _, key := range slices.Sorted(maps.Keys(values)) {
		dst = bin.AppendString(bin.AppendString(dst, key, true), values[key], true)
	}
	return dst
}

func decodeValues(r *bin.Reader) (values map[string]string) {
	last := ""
	for range count(r, DefaultsMax, 2) {
		key, value := text(r, textMax), text(r, textMax)
		if r.OK() && key <= last {
			r.Fail(fmt.Errorf("setting %q after %q: %w", key, last, errOrder))
		}
		if values == nil {
			values = map[string]string{}
		}
		values[key], last = value, key
	}
	return values
}

func (a *applier) applyStated(r *StatedDefaults) error {
	if a.next.Broker(r.Broker) == nil {
		return fmt.Errorf("broker %d: %w", r.Broker, errUnknown)
	}
	stated := map[kafka.BrokerID]*StatedDefaults{}
	maps.Copy(stated, a.next.defaults.stated)
	stated[r.Broker] = r
	a.next.defaults.stated = stated
	return nil
}

func (a *applier) applyStored(r *StoredDefaults) error {
	a.next.defaults.stored = r
	return nil
}

// without returns a copy of d without the defaults reported by the given broker.
func (d defaults) without(id kafka.BrokerID) defaults {
	if d.stated[id] == nil {
		return d
	}
	d.stated = maps.Clone(d.stated)
	if delete(d.stated, id); len(d.stated) == 0 {
		d.stated = nil
	}
	return d
}

func (d defaults) appendRecords(out []Record) []Record {
	for _, id := range slices.Sorted(maps.Keys(d.stated)) {
		out = append(out, d.stated[id])
	}
	if d.stored != nil {
		out = append(out, d.stored)
	}
	return out
}

func (d defaults) describe(b *strings.Builder) {
	for _, id := range slices.Sorted(maps.Keys(d.stated)) {
		fmt.Fprintf(b, "broker %d states [%s]\n", id, settings(d.stated[id].Values))
	}
	if d.stored != nil {
		fmt.Fprintf(b, "stored defaults [%s]\n", settings(d.stored.Values))
	}
}

// isSameDefaults reports whether two images have the same reported and stored defaults.
func isSameDefaults(from, to *Image) bool {
	x, y := from.defaults, to.defaults
	if (x.stored == nil) != (y.stored == nil) || x.stored != y.stored && !maps.Equal(x.stored.Values, y.stored.Values) {
		return false
	}
	return maps.EqualFunc(x.stated, y.stated, func(s, t *StatedDefaults) bool { return s == t || maps.Equal(s.Values, t.Values) })
}

// isSameHosts reports whether each broker in `changed` has a partition-holding role either in both images or in
// neither.
func isSameHosts(from, to *Image, changed []kafka.BrokerID) bool {
	hosts := func(i *Image, id kafka.BrokerID) bool {
		return i.Broker(id) != nil && i.Broker(id).Role.HoldsPartitions()
	}
	return !slices.ContainsFunc(changed, func(id kafka.BrokerID) bool { return hosts(from, id) != hosts(to, id) })
}

// changesDefaults reports whether the delta may change the effective topic policy defaults.
func (d Delta) changesDefaults() bool {
	return !isSameDefaults(d.from, d.to) || !isSameHosts(d.from, d.to, d.brokers)
}
