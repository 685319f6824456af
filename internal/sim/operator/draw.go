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

// Draw returns a setting that is valid by itself; beside others it may be refused. Half of the
// draws decide what is kept, and most others have an effect. Spared are names that are never drawn.
func Draw(r *rand.Rand, level Level, spared []string) config.Setting {
	keys := slices.DeleteFunc(keysAt(level), func(k config.Key) bool { return slices.Contains(spared, k.Name) })
	switch n := r.IntN(10); {
	case n < 5:
		keys = slices.DeleteFunc(keys, func(k config.Key) bool { return !decidesWhatIsKept(k.Name) })
	case n < 9:
		keys = slices.DeleteFunc(keys, func(k config.Key) bool { return k.Ignored != "" })
	}
	k := keys[r.IntN(len(keys))]
	values := validValues(k)
	return config.Setting{Key: k.Name, Value: values[r.IntN(len(values))]}
}

// keysAt lists the settings of a level for which values can be made up: no paths, addresses or names.
func keysAt(level Level) []config.Key {
	keys := config.BrokerKeys()
	if level == Topic {
		keys = config.TopicKeys()
	}
	return slices.DeleteFunc(keys, func(k config.Key) bool { return level == Dynamic && !k.Dynamic || len(validValues(k)) == 0 })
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
		values = wordsOf(k.Rule)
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
