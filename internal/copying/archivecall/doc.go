// Package archivecall defines the messages that commands and brokers exchange about an archive (a cluster's
// continuous backup): calls, their replies, and the backup status. The package is pure: it does no I/O.
//
// A call is sent as JSON in a tagged field of DescribeCluster. The status is served at /v1/archive. Neither
// contains the credentials of an object store.
package archivecall
