package controller

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// StateDefaults tells what the file of a broker's incarnation says of the policy of topics. The stored defaults
// follow in the same entry. It can be given again.
type StateDefaults struct {
	Broker kafka.BrokerID
	Epoch  kafka.BrokerEpoch
	Values map[string]string // see config.Broker.Stated
}

func (c StateDefaults) decide(d *decision) (Reply, error) {
	if err := d.needLevel(meta.LevelDeletion, "stating the defaults of a broker"); err != nil {
		return Reply{}, err
	}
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
	next := policy.Read(d.image).WithFile(c.Broker, file).Settled(d.in.Config.Stated()[minISRKey])
	if d.store(next) {
		d.followMinISR(next.Over(d.settings()), kafka.NoBroker)
	}
	return Reply{}, nil
}

// store emits the defaults that are to be stored if they are new, and reports whether they are.
func (d *decision) store(next policy.Defaults) bool {
	if old := d.image.Stored(); next.Stored == nil || old != nil && maps.Equal(old.Values, next.Stored) {
		return false
	}
	d.emit(&meta.StoredDefaults{Values: next.Stored})
	return true
}

// keepDefaultsOf has the cluster keep as much as now, although the broker's file will not count any more.
func (d *decision) keepDefaultsOf(id kafka.BrokerID) {
	for _, r := range policy.Leaving(d.image, id) {
		d.emit(r)
	}
}

// storeAfter follows a change of one broker's dynamic settings, which count as its file. Min ISR is not among
// them, and moves only with StateDefaults.
func (d *decision) storeAfter() {
	before := policy.Read(d.image)
	if before.Stored == nil || !before.IsSettled() { // a broker is about to state again
		return
	}
	next := before
	for _, h := range before.Hosts {
		next = next.WithDynamic(h.ID, d.configAfter(meta.BrokerResource(h.ID)))
	}
	d.store(next.Settled(""))
}

// configAfter are the settings of a resource once the records so far are applied.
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
