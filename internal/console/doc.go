// Package console is the frame of the web console: who gets in, how a page reaches the cluster, and how it is drawn.
// The pages are in the packages below, one Family each, which cli/serve puts together.
//
// The console is a client of the cluster and has no right of its own. Every connection that a page uses is one of the
// user who logged in, from the browser's address, so brokers authorise, limit and audit it as they do any other.
//
// Invariants
//
//  1. GET changes nothing in the cluster.
//  2. What was read for one user and address is never shown to another: each has a seat with its own client and cache.
//  3. Nothing is asked of the cluster unless a request waits for it, and a seat that nobody uses is closed.
//  4. Every address that a browser gets lies below admin.console.path, though no page knows it.
//
// # Locks
//
// sessions.mu, seats.mu, pace.mu, notices.mu and budget.mu are leaves; no wait happens under them.
//
// # File map
//
//	console.go   the handler, and what a family of pages is
//	entry.go     who gets in
//	root.go      the path under which a proxy serves it
//	login.go     the login form
//	link.go      links that let a visitor in without a login
//	sessions.go  who has logged in
//	seats.go     the client of each user and address
//	cache.go     what was read lately
//	budget.go    what all pages may use together
//	weigh.go     the bytes of a cached value
//	request.go   what a page gets
//	page.go      what it answers; frame.html draws the rest
//	notices.go   what a form tells the next page of its browser
//	pace.go      how often live pages are fetched again
//	pager.go     long lists
//	stream.go    answers that come piece by piece
//	mirror.go    which topics are mirrors
//	problem.go   errors, for people
package console
