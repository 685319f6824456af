package drop

import "holdfast/internal/protocol/kafka"

// limits bounds the rows of a table. An owner may have up to `share` rows while the table has fewer than `shared`
// rows. The remaining capacity, up to `rows`, is reserved for owners with fewer than shareMin rows.
type limits struct{ share, shared, rows int }

const shareMin = 8

// The limits for saved rows are lower than those for statistics, because writing the file takes several times each
// row's size in memory.
var (
	storedLimits   = limits{share: 400, shared: 1000, rows: 1600}
	activityLimits = limits{share: 1000, shared: 4000, rows: 5000}
)

// Owner is the party to which table rows are charged: the user, or the host for an anonymous client.
type Owner string

// OwnerOf returns the Owner whose row quota a producer uses.
func OwnerOf(w Writer, c Client) Owner {
	if w.User == kafka.Anonymous {
		return Owner(c.Host)
	}
	return Owner(w.User)
}

// rowQuota counts the rows of a table by owner, so that the table's limits can be enforced.
type rowQuota struct {
	rows int
	of   map[Owner]int
}

func (r *rowQuota) admits(o Owner, most limits) bool {
	return r.of[o] < most.share && r.rows < most.shared || r.of[o] < shareMin && r.rows < most.rows
}

func (r *rowQuota) take(o Owner) {
	if r.of == nil {
		r.of = map[Owner]int{}
	}
	r.of[o]++
	r.rows++
}

func (r *rowQuota) release(o Owner) {
	r.rows--
	r.of[o]--
	if r.of[o] == 0 {
		delete(r.of, o)
	}
}
