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
//	dev_secure.go   dev --secure: users, rights and files for clients
//	dev_certs.go    its certificates
//	dev_child_*.go  what binds their processes to dev
//	faults_*.go     links between brokers that rigs can cut, in no build that ships
//	start.go        starts the broker of this process
//	slack_*.go      how late its timers may be
//	console.go      the pages of its console
//	notify.go       what systemd is told
//	hangup.go       what SIGHUP does
//	credential_*.go a secret that systemd hands over
//	flushing.go     the journal's writes on macOS
//	memory.go       the memory limit of a container
//	ephemeral.go    a data directory that does not last
//	volume_*.go     a container whose data has no volume
//	image.go        the secret of a broker that is alone in the container image
//	advertised.go   an advertised port on which nobody listens
//	orphans*.go     what process 1 of a container owes the others
package serve
