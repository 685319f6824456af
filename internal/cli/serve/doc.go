// Package serve is holdfast server and holdfast dev: the commands that run brokers.
//
// # File map
//
//	commands.go     the commands that this package adds
//	server.go       server, dev
//	log_queue.go  a log that cannot stop the broker
//	dev_cluster.go  dev --brokers: several brokers in one terminal
//	dev_members.go  which of them run: added and decommissioned ones
//	dev_output.go   their output
//	dev_registry.go port 8081, in front of their schema registry
//	dev_secure.go   dev --secure: users, rights and files for clients
//	dev_certs.go    its certificates
//	dev_child_*.go  what binds their processes to dev
//	start.go        starts the broker of this process
//	console.go      the pages of its console
//	ready_lines.go  what tests wait for in the log of the compat image
//	notify.go       what systemd is told
//	hangup.go       what SIGHUP does
//	orphans*.go     what process 1 of a container owes the others
package serve
