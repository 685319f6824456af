package config

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"holdfast/internal/protocol/kafka"
)

func roles(v Value) error {
	for _, role := range v.List {
		if role != "broker" && role != "controller" {
			return fmt.Errorf("unknown role %q; expected broker, controller, or both", clip(role))
		}
	}
	if len(v.List) == 0 {
		return errors.New("expected broker, controller, or both")
	}
	return nil
}

// roleOf reads what roles has let through.
func roleOf(list []string) kafka.Role {
	switch {
	case !slices.Contains(list, "controller"):
		return kafka.RoleBroker
	case !slices.Contains(list, "broker"):
		return kafka.RoleController
	}
	return kafka.RoleBoth
}

// VotersMax is how many members may be named to vote.
const VotersMax = 7

func voters(v Value) error {
	if len(v.List) == 0 {
		return nil
	}
	seen := map[string]bool{}
	for _, item := range v.List {
		if id, err := strconv.ParseInt(item, 10, 32); err != nil || id < 0 || strconv.FormatInt(id, 10) != item {
			return fmt.Errorf("%q is not a node id", clip(item))
		}
		if seen[item] {
			return fmt.Errorf("%s is listed twice", item)
		}
		seen[item] = true
	}
	if n := len(v.List); n%2 == 0 || n > VotersMax {
		return fmt.Errorf("%d voters; expected 1, 3, 5 or 7: an even number tolerates no more failures than one fewer", n)
	}
	return nil
}

// Voters are the members that the settings of a cluster name to vote on metadata; none:
// the cluster chooses. The settings were accepted once.
func Voters(cluster map[string]string) (ids []kafka.BrokerID) {
	for _, item := range splitList(cluster[VotersKey]) {
		if id, err := strconv.ParseInt(item, 10, 32); err == nil {
			ids = append(ids, kafka.BrokerID(id))
		}
	}
	return ids
}

// VotersKey is the setting of Voters.
const VotersKey = "controller.voters"

// kafkaControllers are Kafka's names for the members of the metadata quorum.
var kafkaControllers = []string{"controller.quorum.voters", "controller.quorum.bootstrap.servers"}

// SecretAdvice is all that it takes to give brokers their secret, so that no second refusal follows. 65532 is ImageUser.
const SecretAdvice = "the same secret, in broker.secret.file=FILE: make it with openssl rand -hex 32, chmod 600 it, and " +
	"chown it to the broker's user, in the image 65532"

// needBootstrap refuses Kafka's lists of several controllers where nothing names the brokers
// of the cluster: each would found one of its own.
func (b *Broker) needBootstrap(v map[string]Value) []*ValueError {
	for _, key := range kafkaControllers {
		if list := v[key].List; len(list) > 1 && len(b.Bootstrap) == 0 {
			return []*ValueError{{Key: key, Value: clip(v[key].Text),
				Cause: "list the brokers of a cluster in bootstrap=HOST:PORT,HOST:PORT,... instead, with the same list on each broker: " +
					"the addresses of their inter-broker listeners. On several machines or in containers they also need " +
					SecretAdvice}}
		}
	}
	return nil
}

// addressesMax is how many brokers can be named.
const addressesMax = 100

func addresses(v Value) error {
	if len(v.List) > addressesMax {
		return fmt.Errorf("%d addresses, at most %d", len(v.List), addressesMax)
	}
	for _, item := range v.List {
		e, err := ParseEndpoint(item)
		if err != nil {
			return err
		}
		if e.Wildcard() || e.Port == 0 {
			return fmt.Errorf("%q is not an address that others can connect to; expected HOST:PORT", clip(item))
		}
	}
	return nil
}

func knownAuthorizer(v Value) error {
	if v.Text == "" || v.Text == standardAuthorizer || slices.Contains(olderAuthorizers, v.Text) {
		return nil
	}
	return fmt.Errorf("only Kafka's %s is supported, and a broker that ignored this setting would be open to everybody; "+
		"remove it to accept that", standardAuthorizer)
}

// brokerLogTable is, for every topic setting, the broker settings that give its
// default. They are derived so that type and rule cannot differ by accident.
var brokerLogTable = brokerLogKeys(topicTable)

// leastDefaults has the lowest values of the topic settings whose defaults Kafka takes without a lower bound.
var leastDefaults = map[string]int64{"retention.ms": -1, "flush.ms": 0}

// fromDefault converts the value of one of k's broker settings into a value of the topic setting k.
func (k Key) fromDefault(s Synonym, text string) string {
	if low, found := leastDefaults[k.Name]; found {
		if v, err := ParseValue(Long, text); err == nil && v.Int < low {
			return strconv.FormatInt(low, 10)
		}
	}
	return scaled(text, s.Unit)
}

func brokerLogKeys(topics []Key) []Key {
	var keys []Key
	for _, t := range topics {
		for i, s := range t.Broker {
			k := Key{Name: s.Name, Type: t.Type, Default: t.Default, Derived: t.Derived, NoDefault: t.NoDefault, Rule: t.Rule, Importance: t.Importance,
				Dynamic: true, Ignored: t.Ignored, Deprecated: t.Deprecated, Doc: "The default of the topic setting " + t.Name + ". " + t.Doc}
			k.Least, k.Most, k.Travel = t.Least, t.Most, t.Travel.ofDefault(i == 0)
			if low, found := leastDefaults[t.Name]; found {
				k.Rule, k.Least = Rule{}, &low
			}
			if len(t.Broker) > 1 {
				k.scale(t, s, i == len(t.Broker)-1)
			}
			keys = append(keys, k)
		}
	}
	return keys
}

// scale makes k one of several settings of different units, of which only the
// last and coarsest has a default.
func (k *Key) scale(t Key, s Synonym, last bool) {
	if s.Unit != 1 {
		k.Type = Int
		k.Doc = fmt.Sprintf("The default of the topic setting %s, in units of %d ms. %s", t.Name, s.Unit, t.Doc)
		k.Dynamic = false
	}
	k.Default, k.NoDefault = "", true
	if n, err := strconv.ParseInt(t.Default, 10, 64); err == nil && last {
		k.Default, k.NoDefault = strconv.FormatInt(n/s.Unit, 10), false
	}
}
