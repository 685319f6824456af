// Package visits counts how often each piece of three brokers runs while they answer requests,
// beside few idle partitions and beside many. What runs more often with many is work for each
// partition, or each topic, on a request or a timer. Package idle does the same for brokers at rest.
//
// It also measures what the visitors of the console add to the memory of a broker.
package visits
