package topicpages

import (
	"cmp"
	"slices"

	"holdfast/internal/cluster/loadmeter"
	"holdfast/internal/console"
	"holdfast/internal/ops/fanout"
)

// These are the values of the query parameter "sort".
const (
	byName     = ""
	bySize     = "size"
	byBytesIn  = "in"
	byBytesOut = "out"
)

// listOrder is the order of the topic list, with the figures that the list can be sorted by.
type listOrder struct {
	By string
	// LacksStore is true if the sizes of tiered topics in the store are not known.
	LacksStore bool

	r      *console.Request
	load   *loadmeter.Status
	stored storedSizes
}

// listOrderOf returns the requested order. A user who may not describe the cluster gets the topics by name.
func listOrderOf(r *console.Request) listOrder {
	o := listOrder{r: r}
	if !r.SeesCluster() {
		return o
	}
	if by := r.FormValue("sort"); by == bySize || by == byBytesIn || by == byBytesOut {
		o.By = by
	}
	var err error
	o.stored, err = storedSizesOf(r)
	o.load, o.LacksStore = loadOf(r), err != nil
	return o
}

// URL returns the URL of the list in another order.
func (o listOrder) URL(by string) string { return o.r.With("sort", by) }

// sorted returns the topics with the largest figure first, and unknown figures last. `topics` is sorted by name, and is
// not modified.
func (o listOrder) sorted(topics []topicSummary, members []member) []topicSummary {
	if o.By == byName {
		return topics
	}
	figures := map[string]int64{}
	if o.By == bySize {
		figures = localSizes(o.r, members)
	}
	for _, t := range topics {
		switch rates := o.load.OfTopic(t.id); {
		case o.By == bySize:
			figures[t.name] += o.stored[t.id.String()].Value
		case rates == nil:
			figures[t.name] = unknown
		case o.By == byBytesIn:
			figures[t.name] = int64(rates.In)
		default:
			figures[t.name] = int64(rates.Out)
		}
	}
	return slices.SortedStableFunc(slices.Values(topics), func(a, b topicSummary) int {
		return cmp.Compare(figures[b.name], figures[a.name])
	})
}

// localSizes returns the size of each topic on the disks of the brokers that respond.
func localSizes(r *console.Request, members []member) map[string]int64 {
	each := make([]map[string]int64, len(members))
	var queries fanout.Group
	for i, m := range members {
		queries.Go(func() { each[i] = sizesOn(r, m) })
	}
	queries.Wait()
	total := map[string]int64{}
	for _, sizes := range each {
		for name, size := range sizes {
			total[name] += size
		}
	}
	return total
}
