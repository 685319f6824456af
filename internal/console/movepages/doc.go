// Package movepages is the console's pages of what the cluster does by itself: the moves of replicas, the mirrors, and the deleted
// topics that it keeps. They change nothing, and name the commands that do.
package movepages
