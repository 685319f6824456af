// Package visits tests that requests do no work for idle partitions. It counts how often each block of code runs in
// three brokers that serve requests, once with few idle partitions and once with many. Code that runs more often
// with many does work per partition or per topic, in a request or on a timer. Package idle does the same for
// brokers without requests.
//
// The package also measures how much memory the users of the web console add to a broker.
package visits
