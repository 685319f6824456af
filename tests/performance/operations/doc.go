// Package operations measures the commands, console pages and schema registry calls whose work grows most with the
// cluster: once in a cluster of usual size, and once in a cluster with ten times as much of everything.
//
//	go test -tags rig -bench . -benchtime 1x ./tests/performance/operations
package operations
