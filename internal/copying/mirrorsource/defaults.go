package mirrorsource

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/config"
)

// IsComparedKey reports whether Access.Broker includes a broker config.
func IsComparedKey(name string) bool {
	key, known := config.BrokerKey(name)
	return known && !key.IsLocal()
}

// DefaultChange is a broker config that has the value From in the cluster that clients leave, and To in the cluster
// that they move to.
type DefaultChange struct{ Key, From, To, Affects string }

// CompareDefaults returns the broker configs that behave differently for clients who move from a cluster with the
// configs `from` to a cluster with the configs `to`. It leaves out a config that either cluster does not report.
func CompareDefaults(from, to map[string]string) (list []DefaultChange) {
	for _, key := range config.BrokerKeys() {
		d := key.Travel
		if d.Affects == "" {
			continue
		}
		was, isToldBefore := defaultOf(from, key.Name)
		is, isToldAfter := defaultOf(to, key.Name)
		if !isToldBefore || !isToldAfter || IsSameValue(was, is) {
			continue
		}
		if d.Harmless > 0 && Magnitude(is) > Magnitude(was) || d.Harmless < 0 && Magnitude(is) < Magnitude(was) {
			continue
		}
		list = append(list, DefaultChange{key.Name, was, is, d.Affects})
	}
	return list
}

func defaultOf(settings map[string]string, key string) (_ string, isTold bool) {
	if value, isSet := settings[key]; isSet {
		return value, value != Hidden
	}
	for _, unit := range config.CoarserUnits(key) {
		if n, err := strconv.ParseInt(settings[unit.Name], 10, 32); err == nil {
			return strconv.FormatInt(max(n*unit.Unit, -1), 10), true
		}
	}
	return "", false
}

// Magnitude returns the number in a config's value, where a negative value means "no limit". The result for any
// other text is NaN, which is neither higher nor lower than any number.
func Magnitude(value string) float64 {
	n, err := strconv.ParseFloat(value, 64)
	switch {
	case err != nil:
		return math.NaN()
	case n < 0:
		return math.Inf(1)
	}
	return n
}

// IsSameValue reports whether two texts are the same value of a config, such as 0.5 and 0.50, or compact,delete and
// delete,compact.
func IsSameValue(a, b string) bool {
	x, errX := strconv.ParseFloat(a, 64)
	y, errY := strconv.ParseFloat(b, 64)
	policies := []string{"compact,delete", "delete,compact"}
	a, b = strings.ReplaceAll(a, ", ", ","), strings.ReplaceAll(b, ", ", ",")
	return a == b || errX == nil && errY == nil && x == y || slices.Contains(policies, a) && slices.Contains(policies, b)
}
