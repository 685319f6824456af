// Package errorcodes checks that brokers report temporary conditions with error codes that clients retry. It sends valid
// requests of every kind to all brokers of a cluster during faults, and looks up each code in the responses.
//
//	expected_test.go    the codes that the Java client and librdkafka handle, by request
//	requests_test.go    the requests
//	probe_test.go       sends them, and collects the codes
//	faults_test.go      the faults
//	cases_test.go       conditions that need a request of their own
//
// With -v, the test lists the codes that it has seen.
package errorcodes
