// Package ops is what commands and the console's pages both ask of a cluster. It returns values, and knows neither flags nor a
// terminal. This package is the connection, and the survey of all brokers that verdicts go by. Those below it answer one question
// each.
//
// The console runs this code inside a broker, so goroutines start through fanout, which contains their panics.
//
// # Locks
//
// Links.mu is a leaf; no wait happens under it.
//
// # File map
//
//	conn.go               Conn
//	give_up.go            replicas whose disks are lost are removed
//	through.go            a Conn for the console, whose broker makes the connections
//	client.go             time limits, and the options of every client
//	client_config.go      how a client connects
//	client_security.go    connections with TLS and a login
//	client_links.go       connections of a client: who owes an answer
//	client_probe.go       who speaks at an address
//	cluster_seen.go       what cluster health and upgrade-check ask for their verdicts
//	cluster_large.go      the same without a list of all partitions
//	cluster_newest.go     waits until the brokers know the same, before a verdict
//	cluster_replicas.go   what can-stop and upgrade-check also ask: how each replica is
//	cluster_strangers.go  addresses that lead to different clusters
//	advertised.go         brokers that tell clients a wrong address
//	admin_doors.go        what the brokers' admin listeners tell
//	client_port.go        the same on the port for clients
//	admin_login.go        who reads them
//	answered.go           a refusal with the broker's own words
//	away.go               errors that mean that a broker is away
//	metadata.go           metadata from any broker that answers
//	controllers.go        the controllers, and how far each is behind
//	moves.go              what the cluster moves, and who its members are
//	time_left.go          how long moves will take
//	arrivals.go           replicas that moves are still copying
//	deleted.go            which deleted topics it keeps, and how to have it keep none
//	room.go               whether bytes fit on the brokers' disks
//	call.go               questions and orders that travel as JSON
//	archive.go            backups and restores
//	mirrors.go            links to other clusters: how far they have come, and calls about them
//	schemas.go calls of the schema registry
//	signs.go  what producers have dropped
package ops
