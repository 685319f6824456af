package operator

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Values are the settings of one place, by name.
type Values map[string]string

// Settings is what operators have set. Files has an entry for every broker of the cluster.
type Settings struct {
	Topics  map[string]Values
	Cluster Values
	Brokers map[kafka.BrokerID]Values // set while they run
	Files   map[kafka.BrokerID]Values
	// stored is, for each of limits, what the files last agreed on. It is nil until the upgrade
	// is finalised: before that, each broker deletes by its own file.
	stored []int64
	// alone is, for each of limits, the safest that any of so many brokers would use by itself, as of the last Settle.
	alone   [len(limits)]int64
	brokers int
}

// Never is a limit that nothing reaches.
const Never = math.MaxInt64

// Allowance is what may be deleted from a topic.
type Allowance struct {
	Age      int64 // what is older, in milliseconds
	Bytes    int64 // what has so many newer bytes behind it
	Compacts bool  // what has a newer record of its key
}

// limit is one way in which a setting keeps records. A larger number keeps more.
type limit struct {
	key     string
	builtIn string
	keeps   func(value string, unit int64) int64
}

var limits = [...]limit{
	{"retention.ms", "604800000", amount},
	{"retention.bytes", "-1", amount},
	{"cleanup.policy", "delete", without("delete")},
	{"cleanup.policy", "delete", without("compact")},
}

// Amount reads a limit. One that is negative, or not set, is Never.
func Amount(value string) int64 { return amount(value, 1) }

func amount(value string, unit int64) int64 {
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil || n < 0 {
		return Never
	}
	return n * unit
}

func without(word string) func(string, int64) int64 {
	return func(value string, _ int64) int64 {
		if slices.Contains(strings.Split(value, ","), word) {
			return 0
		}
		return Never
	}
}

// in reads the limit from the first of these places of brokers that has it.
func (l limit) in(places ...Values) (keeps int64, ok bool) {
	k, _ := config.TopicKey(l.key)
	for _, place := range places {
		for _, name := range k.Broker {
			if value, ok := place[name.Name]; ok {
				return l.keeps(value, name.Unit), true
			}
		}
	}
	return l.keeps(l.builtIn, 1), false
}

// Clone returns settings that can be changed without changing s.
func (s Settings) Clone() Settings {
	return Settings{Topics: clonePlaces(s.Topics), Cluster: maps.Clone(s.Cluster), Brokers: clonePlaces(s.Brokers),
		Files: clonePlaces(s.Files), stored: slices.Clone(s.stored), alone: s.alone, brokers: s.brokers}
}

func clonePlaces[K comparable](places map[K]Values) map[K]Values {
	out := make(map[K]Values, len(places))
	for name, values := range places {
		out[name] = maps.Clone(values)
	}
	return out
}

// Finalise begins one policy for all brokers, with the safest of what they use.
func (s *Settings) Finalise() {
	s.Notice()
	s.stored = slices.Clone(s.alone[:])
}

func (s Settings) safestAlone() (safest [len(limits)]int64) {
	for i, l := range limits {
		for id, file := range s.Files {
			keeps, _ := l.in(s.Brokers[id], file)
			safest[i] = max(safest[i], keeps)
		}
	}
	return safest
}

// IsFinal reports whether Finalise was called.
func (s Settings) IsFinal() bool { return s.stored != nil }

// Settle follows a change of Files or Brokers. The default changes where all brokers state one,
// and keeps at least as much as the built-in one where none does. An age or a size falls only when the
// brokers ask for less than before: not when one comes or goes, nor when a limit is raised.
func (s *Settings) Settle() {
	alone := s.safestAlone()
	for i := range s.stored {
		builtIn, _ := limits[i].in()
		switch safest, count := s.stated(limits[i]); count {
		case len(s.Files):
			if isLowered := alone[i] < s.alone[i] && len(s.Files) == s.brokers; !isLowered && limits[i].key != "cleanup.policy" {
				safest = max(safest, s.stored[i])
			}
			s.stored[i] = safest
		case 0:
			s.stored[i] = max(s.stored[i], builtIn)
		}
	}
	s.Notice()
}

// Notice follows a change of Files or Brokers for which nothing has been stored.
func (s *Settings) Notice() { s.alone, s.brokers = s.safestAlone(), len(s.Files) }

// stated is the safest of what brokers state themselves, and how many do.
func (s Settings) stated(l limit) (safest int64, count int) {
	for id, file := range s.Files {
		if keeps, ok := l.in(s.Brokers[id], file); ok {
			safest, count = max(safest, keeps), count+1
		}
	}
	return safest, count
}

// Allows says what may be deleted from a topic.
func (s Settings) Allows(topic string) Allowance {
	a := Allowance{Age: Never, Bytes: Never, Compacts: s.keeps(topic, 3) != Never}
	if s.keeps(topic, 2) != Never {
		a.Age, a.Bytes = s.keeps(topic, 0), s.keeps(topic, 1)
	}
	return a
}

// Demands says what has to be deleted from a topic, by the defaults that the cluster shows as stored. Those of s may keep less.
func (s Settings) Demands(topic string, stored Values) Allowance {
	s.stored = make([]int64, len(limits))
	for i, l := range limits {
		s.stored[i], _ = l.in(stored)
	}
	return s.Allows(topic)
}

// keeps is the limit with index i that is in force for the topic.
func (s Settings) keeps(topic string, i int) int64 {
	l := limits[i]
	if value, ok := s.Topics[topic][l.key]; ok {
		return l.keeps(value, 1)
	}
	if !s.IsFinal() {
		return s.leastOfAnyBroker(l)
	}
	keeps, ok := l.in(s.Cluster)
	if !ok {
		safest, _ := s.stated(l)
		return max(s.stored[i], safest)
	}
	for id := range s.Files {
		if own, ok := l.in(s.Brokers[id]); ok {
			keeps = max(keeps, own)
		}
	}
	return keeps
}

func (s Settings) leastOfAnyBroker(l limit) int64 {
	least := int64(Never)
	for id, file := range s.Files {
		keeps, _ := l.in(s.Brokers[id], s.Cluster, file)
		least = min(least, keeps)
	}
	return least
}
