// Package movepages is the console's pages of what the controller does by itself: the moves of replicas, and the deleted
// topics that it keeps. They change nothing, and name the commands that do.
//
// # File map
//
//	pages.go    the routes, and who may see them
//	moves.go    moves under way, planned and stuck
//	deleted.go  deleted topics, and how each comes back
package movepages
