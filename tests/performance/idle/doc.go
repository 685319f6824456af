// Package idle counts how often each piece of the brokers runs while nobody uses them, with few
// partitions and with many. What runs more often with many is work for each partition on a
// timer, and is reported with its place. A benchmark measures the processor time of 30 brokers at rest.
package idle
