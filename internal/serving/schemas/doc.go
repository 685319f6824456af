// Package schemas is the API of the schema registry, which is Confluent's. A request comes over HTTP or in a tag of
// DescribeCluster. Any broker takes it, and the leader of __schemas checks the rights and answers.
//
// # Invariants
//
//  1. Only a leader that the controller has confirmed since says that something is absent, the newest, or compatible.
//  2. A request waits at most ten seconds for a leader. A deletion that may have been done is not repeated.
//  3. Few schemas are parsed at a time, never under a lock, and all requests together hold a bounded number of bytes.
//
// # Files
//
//	server.go    HTTP, and logins
//	service.go   the way to the leader
//	cache.go     answers for ids, on every broker
//	routes.go    which request goes where, on the leader
//	request.go   parameters, bodies and rights
//	ids.go       /schemas
//	subjects.go  reading and deleting under /subjects
//	register.go  registering, looking up, and /compatibility
//	settings.go  /config and /mode
//	transfer.go  export and merge
package schemas
