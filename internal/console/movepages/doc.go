// Package movepages is the console's pages of what the controller does by itself: the moves of replicas, and the deleted
// topics that it keeps. They change nothing, and name the commands that do.
package movepages
