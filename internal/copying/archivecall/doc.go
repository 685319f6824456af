// Package archivecall is what commands and brokers ask and tell about an archive: calls, their answers, and its status. It is pure.
//
// A call is JSON in a tag of DescribeCluster. The status is the report /v1/archive. Neither has a secret of a store.
package archivecall
