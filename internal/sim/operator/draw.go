package operator

import (
	"math/rand/v2"
	"slices"
	"strings"

	"holdfast/internal/config"
)

// Level is where a setting is made.
type Level uint8

// The levels.
const (
	Topic   Level = iota
	Dynamic       // of the cluster, or of one running broker
	File
)

// numbers are tried on every setting, and its rule picks among them. As milliseconds they
// lie on both sides of how long a rig runs; as bytes, on both sides of what it writes.
var numbers = []string{"-1", "0", "1", "2", "3", "0.01", "100", "1024", "3000", "20000", "1048576", "3600000", "86400000", "2147483647"}

// ofPolicy are the topic settings that decide what is kept.
var ofPolicy = []string{"retention.ms", "retention.bytes", "cleanup.policy", "min.compaction.lag.ms", "max.compaction.lag.ms",
	"delete.retention.ms", "min.insync.replicas", "durability"}

// Menu has the settings that are drawn at one level.
type Menu struct {
	policy    []choice // those that decide what is kept
	effective []choice // those that have any effect
	all       []choice
}

type choice struct {
	key    string
	values []string
}

// newMenu takes the settings of a level for which values can be made up: no paths, addresses or
// names. It leaves out those whose names contain one of the spared texts.
func newMenu(level Level, spared []string) *Menu {
	keys := config.BrokerKeys()
	if level == Topic {
		keys = config.TopicKeys()
	}
	m := &Menu{}
	for _, k := range keys {
		c := choice{k.Name, validValues(k)}
		isSpared := slices.ContainsFunc(spared, func(text string) bool { return strings.Contains(k.Name, text) })
		if isSpared || len(c.values) == 0 || level == Dynamic && !k.Dynamic {
			continue
		}
		m.all = append(m.all, c)
		if k.Ignored == "" {
			m.effective = append(m.effective, c)
		}
		if decidesWhatIsKept(k.Name) {
			m.policy = append(m.policy, c)
		}
	}
	return m
}

// Draw returns a setting that is valid by itself; beside others it may be refused. Half of the
// draws decide what is kept, and most others have an effect.
func (m *Menu) Draw(r *rand.Rand) config.Setting {
	list := m.all
	switch n := r.IntN(10); {
	case n < 5:
		list = m.policy
	case n < 9:
		list = m.effective
	}
	c := list[r.IntN(len(list))]
	return config.Setting{Key: c.key, Value: c.values[r.IntN(len(c.values))]}
}

// Menus returns the menu of each level, by Level.
func Menus(spared ...string) []*Menu {
	return []*Menu{Topic: newMenu(Topic, spared), Dynamic: newMenu(Dynamic, spared), File: newMenu(File, spared)}
}

func decidesWhatIsKept(name string) bool {
	return slices.ContainsFunc(ofPolicy, func(topicName string) bool {
		k, _ := config.TopicKey(topicName)
		return name == topicName || slices.ContainsFunc(k.Broker, func(s config.Synonym) bool { return s.Name == name })
	})
}

func validValues(k config.Key) []string {
	var values []string
	switch k.Type {
	case config.Bool:
		values = []string{"true", "false"}
	case config.Int, config.Short, config.Long, config.Double:
		values = slices.Clone(numbers)
	case config.String, config.List:
		if k.Name != config.GroupsKey { // its rule speaks of names, and lists none
			values = wordsOf(k.Rule)
		}
	}
	return slices.DeleteFunc(values, func(v string) bool {
		_, err := k.Parse(v)
		return err != nil
	})
}

// wordsOf takes the choices from a rule such as "one of fsync, page-cache". All together, and
// none, are valid where it is a rule for lists.
func wordsOf(rule config.Rule) []string {
	_, list, ok := strings.Cut(rule.Text, " of ")
	if !ok {
		return nil
	}
	words := strings.Split(list, ", ")
	return append(words, strings.Join(words, ","), "")
}
