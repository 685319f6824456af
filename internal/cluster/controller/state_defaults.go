package controller

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// StateDefaults is the command with which a broker reports the topic policy defaults, such as retention, from its
// configuration file. The cluster's stored defaults are updated in the same metadata entry. The command is
// idempotent.
type StateDefaults struct {
	Broker kafka.BrokerID    `json:"Broker"`
	Epoch  kafka.BrokerEpoch `json:"Epoch"`
	Values map[string]string `json:"Values"` // Values is the result of config.Broker.StaticPolicy.
}

func (c StateDefaults) decide(d *decision) (Reply, error) {
	if _, err := d.incarnation(c.Broker, c.Epoch); err != nil {
		return Reply{}, err
	}
	var file policy.Values
	for _, key := range slices.Sorted(maps.Keys(c.Values)) {
		if canonical, valid := config.PolicyValue(key, c.Values[key]); !valid || canonical != c.Values[key] {
			return Reply{}, refuse(kafka.ErrInvalidConfig, "broker %d states %s=%s, which the controller does not know as a default",
				c.Broker, clip(key), clip(c.Values[key]))
		}
		file = c.Values
	}
	if old := d.image.Stated(c.Broker); old == nil || !maps.Equal(old.Values, file) {
		d.emit(&meta.StatedDefaults{Broker: c.Broker, Values: maps.Clone(file)})
	}
	next := policy.Read(d.image).WithFile(c.Broker, file).Settled(d.in.Config.StaticPolicy()[minISRKey])
	if d.storeDefaults(next) {
		d.applyDefaultMinISR(next.ApplyTo(d.settings()), kafka.NoBroker)
	}
	return Reply{}, nil
}

// storeDefaults emits next.Stored as the cluster's stored topic defaults if they have changed, and reports whether
// it did.
func (d *decision) storeDefaults(next policy.Defaults) bool {
	if old := d.image.Stored(); next.Stored == nil || old != nil && maps.Equal(old.Values, next.Stored) {
		return false
	}
	d.emit(&meta.StoredDefaults{Values: next.Stored})
	return true
}

// keepDefaultsOf emits the records that keep the cluster's topic defaults from weakening when this broker's
// configuration file stops counting.
func (d *decision) keepDefaultsOf(id kafka.BrokerID) {
	for _, r := range policy.RecordsForDeparture(d.image, id) {
		d.emit(r)
	}
}

// refreshStoredDefaults updates the cluster's stored topic defaults after a change of a broker's dynamic settings,
// which count like that broker's configuration file. Min ISR is excluded and changes only through StateDefaults.
func (d *decision) refreshStoredDefaults() {
	before := policy.Read(d.image)
	if before.Stored == nil || !before.IsSettled() { // A broker is about to report its defaults again.
		return
	}
	next := before
	for _, h := range before.Hosts {
		next = next.WithDynamic(h.ID, d.configAfter(meta.BrokerResource(h.ID)))
	}
	d.storeDefaults(next.Settled(""))
}

// configAfter returns the resource's settings with the records that this decision has emitted so far applied.
func (d *decision) configAfter(r meta.Resource) map[string]string {
	settings := map[string]string{}
	maps.Copy(settings, d.image.Config(r))
	for _, record := range d.records {
		switch c, is := record.(*meta.Config); {
		case !is || c.Resource != r:
		case c.Value == nil:
			delete(settings, c.Key)
		default:
			settings[c.Key] = *c.Value
		}
	}
	return settings
}
