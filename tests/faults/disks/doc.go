// Package disks runs three real brokers, each on an ext4 with the speed of a plain cloud volume, under 1,000 records
// of 1 KiB a second. Then disks become slow or hang, or a link becomes slow. The cluster has to step around a sick
// broker in time, has to leave a sound one alone, and must lose nothing.
//
// It needs root, FUSE and loop devices. Only a full run, on a quiet machine, holds the brokers to the stated times;
// a small one allows four times as much:
//
//	HOLDFAST_RIG_FULL=1 go test -count 1 -tags rig -timeout 30m -v -run TestSlowBrokerIsDemoted/link ./tests/faults/disks
//
// The rates under full load are rows of tests/performance/bench.
package disks
