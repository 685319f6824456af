// Package restart measures how long a broker takes from its start after kill -9
// until it serves, with many partitions and with a long log, and demands that
// the time is short and does not grow with the log. With thousands of partitions
// on three brokers it measures the time until the first write, and until the
// broker is in sync.
package restart
