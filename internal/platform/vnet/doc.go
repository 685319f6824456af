// Package vnet is the only way to the network. Real processes use TCP; tests
// use a network in memory that can delay, cut and partition, and lose its DNS.
// Resolver keeps the last answer for a name while the DNS fails.
//
// It knows nothing of frames, requests or Kafka: it carries bytes.
//
// # Invariants
//
//  1. Bytes of one direction of a connection arrive complete and in order, or
//     the connection fails. Nothing is promised between two connections.
//  2. A cut link loses nothing of a connection that outlives it: what was under
//     way arrives after the link is back, as with TCP's retransmissions.
//  3. A host that lost its power tells nobody. A process that was killed does.
//  4. No goroutine waits while it holds a lock, and every wait is on a channel
//     or a timer of the clock, so that everything runs inside a
//     testing/synctest bubble.
//
// # Lock order
//
//	Mem.mu
//	  stream.mu
//	deadline.mu and Resolver.mu are leaves
//
// # File map
//
//	vnet.go        Net, TCP, and the kinds of errors
//	errors_*.go    the error numbers of each system
//	dialer.go      Dialer, which opens all outgoing connections
//	resolver.go    Resolver
//	run.go         the goroutines of lookups, and the loop over addresses
//	ended*.go      whether the peer has finished sending
//	sendfile_*.go  sending a file without copying it
//	trywrite*.go   a write that never waits
//	watched*.go    a connection that reports its waits
//	pipe.go        a connection within the process
//	mem.go         the network in memory, and its faults
//	mem_dns.go     its DNS
//	mem_conn.go    its connections
//	stream.go      one direction of such a connection
package vnet
