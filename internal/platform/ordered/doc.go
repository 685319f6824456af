// Package ordered provides an immutable sorted map. An update returns a new map that shares its unchanged parts
// with the old map, so two versions of the cluster metadata can share memory.
//
// Files:
//
//	map.go  the map
package ordered
