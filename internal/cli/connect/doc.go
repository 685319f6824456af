// Package connect takes a command to a cluster: from flags, properties and profiles to an ops.Conn. Where that fails it finds out
// why.
//
// # File map
//
//	app.go               App: the flags of a client, and its connection
//	client.go            the flags of a client, the admin client, completion of topic names
//	client_config.go     -b, -X, properties files, environment and profile, put together
//	client_security.go   the files and variables of TLS and logins
//	client_diagnose.go   why a connection fails, and which setting mends it
//	profile.go           profiles: named clusters in one file
//	schema_registry.go   which schema registry holds, and with which login
//	client_known.go      other brokers of a cluster, where the named ones are silent
//	cluster_troubles.go  what health knows, for the other commands
//	operator.go          a login with the broker's secret, for commands that manage users and rights
//	other.go             the flags for a second cluster
//	watch.go             --watch
//	follow.go            --wait for work that the cluster does, with its progress
//	hanging.go           brokers that turn clients away because their disks hang
//	page.go              text for stdout and stderr, whose hints lead to the same cluster
//	confirm.go           the question before something is destroyed
//	explain.go           errors of the client, with cause and fix
//	needs.go             the rights that each command needs, for its refusals
package connect
