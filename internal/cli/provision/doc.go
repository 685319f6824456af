// Package provision implements the commands that write and install the files of a secured cluster: `holdfast cert`, and
// `cluster init`, `add-host`, `install` and `create-admin`. Only the last one connects to a broker.
//
// # File map
//
//	commands.go      the commands that this package adds
//	directory.go     the cluster directory on the operator's machine
//	host.go          a host, and its broker's settings
//	init.go          cluster init and add-host
//	cert.go          cert ca, broker and client
//	install.go       cluster install
//	account.go       the system user who owns a broker's files
//	create_admin.go  cluster create-admin
package provision
