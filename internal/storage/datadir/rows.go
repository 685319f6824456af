package datadir

import "slices"

// rows holds the sorted lines of a file that has one line per log. The lines stay in memory between writes of the
// file, so that only the changed logs need to be examined.
type rows[K, V comparable] []row[K, V]

type row[K, V comparable] struct {
	key   K
	value V
	gone  bool // true in a change that removes the line
}

// merge applies the changes, which must have distinct keys, to the sorted rows. It also reports whether any row was
// added, changed or removed.
func merge[K, V comparable](all rows[K, V], changes []row[K, V], compare func(a, b K) int) (_ rows[K, V], differs bool) {
	had, removed := len(all), false
	for _, c := range changes {
		i, found := slices.BinarySearchFunc(all[:had], c.key, func(r row[K, V], key K) int { return compare(r.key, key) })
		switch {
		case found && all[i] != c:
			all[i], differs, removed = c, true, removed || c.gone
		case !found && !c.gone:
			all, differs = append(all, c), true
		}
	}
	if len(all) > had {
		slices.SortFunc(all, func(a, b row[K, V]) int { return compare(a.key, b.key) })
	}
	if removed {
		all = slices.DeleteFunc(all, func(r row[K, V]) bool { return r.gone })
	}
	return all, differs
}
