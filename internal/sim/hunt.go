package sim

import "strings"

// huntMax is how many worlds a hunt has. The rarest planted fault comes out in about one of 50.
const huntMax = 1000

// Hunt runs worlds with a planted fault, from any seed on, up to the first finding. It reports whether there is one, and that
// is of the kind which the fault causes.
func Hunt(name string, from uint64) (total Total, found bool) {
	Campaign(Options{Planted: name, Seed: from}, huntMax, 1, func(r Result) bool {
		total.Add(r)
		found = r.Finding != "" && strings.Contains(r.Finding, plants[name].shows)
		return r.Finding == ""
	})
	return total, found
}

// PlantIsRare reports whether a hunt takes too long for CI.
func PlantIsRare(name string) bool { return plants[name].rare }
