// Package idle tests that idle partitions cause no work. It counts how often each block of broker code runs in an
// idle cluster, once with few partitions and once with many. Code that runs more often with many partitions does
// periodic per-partition work, and is reported with its source location. A benchmark also measures the CPU time of
// 30 idle brokers.
package idle
