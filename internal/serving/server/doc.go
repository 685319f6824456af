// Package server is the Kafka listener: it accepts connections, reads frames,
// admits their memory, hands requests to a Handler in the order in which they
// came, and writes the replies in that same order.
//
// What it is not: it knows no request kind. What a frame may cost and what is
// answered is the Handler's matter.
//
// Each connection has one goroutine that reads and begins requests. Replies that
// are ready at once are written by that goroutine; when a reply has to wait, a
// second goroutine drains the queue for as long as it is not empty, and sleeps a
// moment in case there is more. An idle connection therefore costs one goroutine and
// one small buffer. Whoever completes a lone write may write its reply, but never waits
// for the client.
//
// Invariants
//
//  1. Replies leave in request order (the Kafka protocol has no other way).
//
//  2. No frame is allocated before its cost has been reserved; at most
//     Limits.Parked requests of a connection wait for their replies, and
//     reading pauses at that number, and where much of a client's waits for long.
//
//  3. A failure after the first byte of a reply closes the connection.
//
//  4. A connection that is idle, or on which a frame or a reply makes no progress
//     for longer than its limit, is closed. One watch goroutine sees to it; no
//     timer is armed per request. When connections run out, one that has never said
//     anything makes room.
//
//  5. What other brokers send is counted against memory of their own, and they get
//     connections where clients have used theirs up: what clients wait for, brokers
//     bring.
//
//  6. Replies that no client reads take a bounded amount of memory. Where it is used
//     up, requests of clients wait, and the connections that hold the most are closed.
//
//  7. An answer that was written arrives, also if the connection ends behind it while the
//     client sends on.
//
//  8. A request begins when the earlier ones have taken effect that it waits for (api.Order).
//     A change that has waited does not begin once its client has closed the connection.
//
//  9. No connection is closed from this side without a line in the log, or a count where there
//     would be too many.
//
//  10. A request whose response can be large reserves it before the request is read. Produce, Fetch,
//     heartbeats and other brokers never wait for that memory.
//
// Deviations from Apache Kafka:
//   - Each request has a largest size of its own, from 64 KiB to 100 MiB
//     (wire.Limits). socket.request.max.bytes can only lower it.
//   - A request may take any time at 1 KiB/s or more. Below that its connection
//     closes after 30 s, and when memory is short the slowest requests are closed
//     first.
//   - A client that does not read a reply for 30 s is disconnected.
//   - When max.connections is reached, the oldest connection that has never sent
//     anything makes room, and other new ones are refused. Each broker may have up to
//     128 more, and so may the operators.
//   - A client has 10 s for its part of a TLS handshake. Where 2,000 are slow at once, the
//     oldest make room. It may send 16 KiB for it, or 64 KiB where clients are asked for
//     a certificate.
//   - A client is not read while 8 MiB of its writes have waited for 100 ms.
//
// File map
//
//	server.go   listeners, accept, limits, stop
//	reserve.go  connections of brokers and operators beyond the limits
//	conn.go     one connection: frames in, replies out
//	writer_state.go  who may write the replies
//	connections.go  who uses the open connections, for reports
//	order.go    a request that waits for earlier ones
//	tls.go      the first byte on a listener with TLS, and who a certificate names
//	handshakes.go  their number, their time and their share of the processor
//	tls_gather.go  several TLS records leave with one system call
//	decrypt.go  the next request is decrypted while one is appended
//	handshake_slots.go  which of them is next
//	press.go    a client that is not read while much of what it sent waits
//	throttle.go  clients that have used more than their quotas
//	request_time.go  what reading and writing cost a client with request_percentage
//	latency.go  how long requests take
//	quiet*.go   whether more has come than was read
//	frame.go    reading frames, memory admission, buffer pools
//	graceful_close.go  the end of a connection
//	close_log.go what the log says of it
//	write.go    writing replies: plain or with sendfile
//	answer_here.go  the reply to a lone write, written by whoever completes it
//	disk_backoff.go readers of history leave the disk to writers
//	pack.go     the same where bytes have to be copied
//	progress.go how fast requests come, and who makes room for others
//	unauthenticated.go  clients that have not logged in
//	console_conn.go  connections that are given away: to a console's guest, to a leader's pushes
//	response_memory.go  memory for large responses, reserved before they are built
//	unread.go   memory for replies that clients do not take
package server
