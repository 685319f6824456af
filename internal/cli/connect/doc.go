// Package connect takes a command to a cluster: flags, properties and profiles, TLS and logins, and
// the connection. Where that fails it finds out why, so it also asks the brokers how they are.
//
// # Locks
//
// Links.mu is a leaf; no wait happens under it.
//
// # File map
//
//	app.go                App: the flags of a client, and its connection
//	through.go            an App for the console, whose broker makes the connections
//	client.go             the flags of a client, the admin client, completion of topic names
//	client_config.go      -b, -X, properties files, environment and profile, put together
//	client_security.go    connections with TLS and a login
//	client_diagnose.go    why a connection fails, and which setting mends it
//	profile.go            profiles: named clusters in one file
//	client_known.go       other brokers of a cluster, where the named ones are silent
//	client_links.go       connections of a client: who owes an answer
//	cluster_seen.go       what cluster health and upgrade-check ask for their verdicts
//	cluster_newest.go     waits until the brokers know the same, before a verdict
//	cluster_troubles.go   what health knows, for the other commands
//	advertised.go         brokers that tell clients a wrong address
//	operator.go           a login with the broker's secret, for commands that manage users and rights
//	time_left.go          how long moves will take
//	client_probe.go       who speaks at an address
//	cluster_strangers.go  addresses that lead to different clusters
//	admin_doors.go        what the brokers' admin listeners tell
//	client_port.go        the same on the port for clients
//	admin_login.go        who reads them
//	watch.go              --watch
//	follow.go             --wait for work that the cluster does, with its progress
//	hanging.go  brokers that turn clients away because their disks hang
//	moves.go              what the cluster moves, and who its members are
//	arrivals.go           replicas that moves are still copying
//	deleted.go            which deleted topics it keeps, and how to have it keep none
//	confirm.go            the question before something is destroyed
//	explain.go            errors of the client, with cause and fix
//	needs.go              the rights that each command needs, for its refusals
//	metadata.go           metadata from any broker that answers
//	controllers.go        the controllers, and how far each is behind
package connect
