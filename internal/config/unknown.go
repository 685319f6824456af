package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// unknown returns the error for a setting name that is not in the index. If the name belongs to another kind of
// resource, or is similar to a known name, the error says so.
func (x index) unknown(what, name string) *ValueError {
	var cause string
	switch what {
	case "topic":
		cause = brokerKeyHint(name)
	case "broker":
		cause = WhyNotDynamic(name)
	}
	if cause == "" {
		_, hint := x.suggest(name)
		cause = fmt.Sprintf("unknown %s setting%s", what, hint)
	}
	return &ValueError{Key: clip(name), Cause: cause}
}

// suggest returns the known setting that is most similar to `name`, and a hint to append to an error message. Both
// are empty if no setting is similar.
func (x index) suggest(name string) (near, hint string) {
	if other, ok := x.inOtherUnit(name); ok {
		m, _ := measureOf(other)
		return other, "; did you mean " + other + ", which counts " + m.noun + "?"
	}
	near, ok := x.nearest(name)
	if !ok {
		return "", ""
	}
	if k, _ := x.find(near); k.Ignored != "" {
		return near, "; the similar " + near + " " + WithoutEffect + k.Ignored
	}
	return near, "; did you mean " + near + "?"
}

// brokerKeyHint returns the error text for a broker setting that was given for a topic, with the name of the
// topic-level equivalent if there is one. It returns "" if `name` is not a broker setting.
func brokerKeyHint(name string) string {
	for _, k := range topicIndex.keys {
		i := slices.IndexFunc(k.Broker, func(s Synonym) bool { return s.Name == name })
		switch {
		case i >= 0 && k.Broker[i].Unit > 1:
			return "a broker setting; for a topic it is called " + k.Name + ", and counts milliseconds"
		case i >= 0:
			return "a broker setting; for a topic it is called " + k.Name
		}
	}
	if _, ok := rowOf(name); ok {
		return "a broker setting, which a single topic cannot have"
	}
	return ""
}

// topicKeyHint returns the error text for a topic setting that was given for a broker, and the name of the
// broker-level equivalent if there is one. Both are empty if `name` is not a topic setting.
func topicKeyHint(name string) (cause, called string) {
	k, ok := topicIndex.find(name)
	switch {
	case !ok:
		return "", ""
	case len(k.Broker) == 0:
		return "a topic setting, for which brokers have no default", ""
	}
	return "a topic setting; the broker's default for it is called " + k.Broker[0].Name, k.Broker[0].Name
}

// WhyNotDynamic explains why a recognised setting can be neither described nor altered on a running broker. It
// returns "" for regular broker settings and for unknown names.
func WhyNotDynamic(name string) string {
	if _, listed := brokerIndex.find(name); listed {
		return ""
	}
	const inFile = "it can be set only in the broker's configuration file, with a restart"
	c := Classify(Setting{Key: name})
	switch {
	case c.Fate == Accepted && strings.Contains(name, ".ssl."):
		return inFile + "; to renew a certificate, replace its file: the broker reads that again by itself"
	case c.Fate == Accepted:
		return inFile
	}
	cause, _ := topicKeyHint(name)
	if c.Fate == Ignored {
		return cmp.Or(cause, c.Warning)
	}
	return cause
}
