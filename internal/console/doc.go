// Package console is the framework of the web console. It authenticates visitors, connects pages to the cluster,
// caches the results and renders the common layout. The pages are in the packages below this one. Each provides a
// PageSet, and cli/serve builds a Console from them.
//
// The console is an ordinary client of the cluster and has no permissions of its own. Every connection that a page
// uses carries the logged-in user's principal and the browser's IP address, so brokers authorise, throttle and
// audit it like any other connection.
//
// # Invariants
//
//   - A GET request changes nothing in the cluster.
//   - A form acts once. A second submit with the same values gets the first one's response, and runs no handler.
//   - A form that fails says whether its change was made, or that this is not known.
//   - Data that was read for one user and IP address is not shown to another. Each such pair has a userState with
//     its own clients and cache. The exception is the traffic history of package overview, which all users who may
//     describe the cluster share.
//   - The console only queries the cluster on behalf of an HTTP request, and closes a userState that is idle.
//   - Every client command in a code or pre element without attributes gets -b, although the pages do not know the
//     address. A user's text in such an element needs a class. The functions prose and advice mark up the commands
//     in a message.
//   - Every URL that a browser receives is below admin.console.path, although the pages do not know that prefix.
//
// # Locks
//
// sessions.mu, userPool.mu, refreshLimiter.mu, submissions.mu, notices.mu and budget.mu are leaf locks. No code
// blocks while holding one.
//
// # File map
//
//	console.go       the HTTP handler, and the PageSet type
//	access.go        which requests are admitted, and as which user
//	path_prefix.go   serving below a path prefix, behind a reverse proxy
//	login.go         the login form
//	login_oidc.go    single sign-on through an OIDC provider
//	login_link.go    one-time links that admit a visitor without a password
//	sessions.go      login sessions
//	user_state.go    the cache and the limits of each user and IP address
//	user_clients.go  the Kafka clients of such a user, which are replaced when the live brokers change
//	cache.go         the cache of values read from the cluster
//	budget.go        memory and concurrency limits shared by all users
//	value_size.go    estimating the memory size of a cached value
//	request.go       the Request that a page handler receives
//	permissions.go   what the user may do, for pages that ask before they act
//	offers.go        hiding the links that would lead to a refusal
//	page.go          rendering a page into the layout of frame.html
//	commands.go      adding -b to the commands that pages show
//	submissions.go   the ids of forms, and the responses that a second submit gets
//	notices.go       one-time messages shown after a form was submitted
//	refresh.go       how often live pages are refreshed
//	pager.go         pagination and filtering of long lists
//	stream.go        server-sent events
//	mirror.go        finding out which topics are mirrors
//	outcome.go       whether a change that has failed was made
//	problem.go       turning errors into messages for users
package console
