package reassignment

import "slices"

// portion is a rack's or a broker's part in the division of a total.
type portion struct{ weight, least, most float64 }

// divide splits `total` in proportion to the weights, keeping each portion within its bounds.
func divide(total float64, portions []portion) []float64 {
	shares := make([]float64, len(portions))
	low, high := 0.0, 0.0
	for _, x := range portions {
		high = max(high, total/x.weight)
	}
	for range 60 { // Bisect the amount per unit of weight.
		unit, sum := (low+high)/2, 0.0
		for i, x := range portions {
			shares[i] = max(min(unit*x.weight, x.most), x.least)
			sum += shares[i]
		}
		if sum < total {
			low = unit
		} else {
			high = unit
		}
	}
	return shares
}

// setTargets gives each open broker the most even share of the goal that the hard rules allow. For example, if each
// of three racks has one replica of every partition, a broker in a smaller rack has a higher target.
func (l *layout) setTargets(g goal, open []*host) {
	racks := byRack(open)
	if racks == nil {
		racks = [][]*host{open}
	}
	ofRacks, total, once := l.rackBounds(g, racks)
	ofHosts := make([][]portion, len(racks))
	for r, rack := range racks {
		var most float64
		for _, h := range rack {
			x := portion{weight: 1, most: once}
			if g == goalReplicas { // A larger disk needs more replicas, unless it gets the larger ones.
				x.weight = (1 + 1/h.scale) / 2
			}
			if g == goalDisk {
				room := h.disk.bytesAtPercent(l.in.Settings.MoveFill) - (h.used - h.freed - h.gauges[g].value)
				x = portion{weight: h.capacity(), most: min(once, float64(max(0, room)))}
			}
			ofHosts[r], most = append(ofHosts[r], x), most+x.most
			ofRacks[r].weight += x.weight
		}
		ofRacks[r].most = min(ofRacks[r].most, most)
	}
	for r, share := range divide(total, ofRacks) {
		for i, target := range divide(share, ofHosts[r]) {
			racks[r][i].gauges[g].target = target
		}
	}
	if g == goalDisk {
		raiseToTotal(open, total)
	}
	setTolerances(g, open, total)
}

// raiseToTotal raises the disk targets by the same percentage if the replicas do not fit below the disks' limit.
func raiseToTotal(open []*host, total float64) {
	var capacity float64
	for _, h := range open {
		total, capacity = total-h.gauges[goalDisk].target, capacity+h.capacity()
	}
	for _, h := range open {
		h.gauges[goalDisk].target += max(0, total) * h.capacity() / capacity
	}
}

// rackBounds returns the least and the most that each rack can carry of the goal. It also returns the total demand,
// and the demand of one replica of every partition, which is the most that a broker can carry.
func (l *layout) rackBounds(g goal, racks [][]*host) (bounds []portion, total, once float64) {
	bounds = make([]portion, len(racks))
	for _, t := range l.topics {
		var sum, least, most int64
		for i := range t.parts {
			demand, n := t.parts[i].demand[g], int64(t.parts[i].carriers(g))
			sum, total = sum+demand, total+float64(demand*n)
			least, most = least+demand*(n/int64(len(racks))), most+demand*((n-1)/int64(len(racks))+1)
		}
		once += float64(sum)
		isWanted := func(rack []*host) bool { return slices.ContainsFunc(rack, t.wantsLeaderOn) }
		wanted := 0
		if g.isOfLeaders() && len(t.leaderRacks) > 0 {
			wanted = len(slices.DeleteFunc(slices.Clone(racks), func(rack []*host) bool { return !isWanted(rack) }))
		}
		for r, rack := range racks {
			switch {
			case wanted == 0:
				bounds[r].least, bounds[r].most = bounds[r].least+float64(least), bounds[r].most+float64(most)
			case isWanted(rack):
				bounds[r].least, bounds[r].most = bounds[r].least+float64(sum)/float64(wanted), bounds[r].most+float64(sum)
			}
		}
	}
	return bounds, total, once
}
