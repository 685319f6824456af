// Package serve implements `holdfast server` and `holdfast dev`, the commands that run brokers. Package cli adds
// them to the root command.
//
// # File map
//
//	commands.go      the commands that this package adds
//	server.go        server and dev
//	permissions.go   advice for a start that fails for lack of permission
//	log_queue.go     a log writer that cannot block the broker
//	dev_cluster.go   dev --brokers: several brokers in one terminal
//	dev_members.go   which brokers dev starts, after some were added or decommissioned
//	dev_memory.go    the memory that dev reports
//	dev_ports.go     keeping dev off the ports of other programs
//	dev_output.go    prefixing the output of dev's brokers
//	dev_registry.go  the proxy on port 8081 for the schema registry of dev's brokers
//	dev_secure.go    dev --secure: users, ACLs and files for clients
//	dev_certs.go     dev --secure: certificates
//	dev_tiered.go    dev --tiered: a store and an archive for tiered topics
//	dev_child_*.go   tying the brokers' processes to the dev process
//	start.go         starting the broker of this process
//	console.go       setting up the broker's web console
//	ready_lines.go   the log lines that tests wait for in the compat image
//	notify.go        status notifications to systemd
//	hangup.go        reloading certificates on SIGHUP
//	orphans*.go      reaping orphaned processes as process 1 of a container
package serve
