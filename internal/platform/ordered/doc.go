// Package ordered has a sorted map that never changes, so that two states of the
// metadata can share what is the same in both.
//
// Files:
//
//	map.go   the map
package ordered
