// Package archive measures how backups affect producers and a broker's memory, and how fast a restore is. Each
// result is printed next to the result of the same run without backups. The object store is a directory in
// /dev/shm, and needs 3 GB there. The only assertion is that idle partitions upload nothing:
//
//	HOLDFAST_RIG_FULL=1 go test -tags rig -bench . -benchtime 1x -timeout 30m ./tests/performance/archive
//
// The benchmarks whose names begin with BenchmarkTiering measure tiered storage. Their store is Garage, behind a proxy
// that adds 50 ms to each call.
//
// Without HOLDFAST_RIG_FULL, the run is small, and only shows that the benchmark works.
package archive
