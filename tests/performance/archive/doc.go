// Package archive measures what backups cost producers and a broker's memory, and how fast a restore is. Each figure stands
// beside one of the same run without backups. The store is a directory in /dev/shm, and needs 3 GB there.
// It prints figures and judges none, except that idle partitions upload nothing:
//
//	HOLDFAST_RIG_FULL=1 go test -tags rig -bench . -benchtime 1x -timeout 15m ./tests/performance/archive
//
// Without the variable it is small, and only shows that it works.
package archive
