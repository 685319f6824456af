// Package connect connects a CLI command to a cluster. It builds an ops.Conn from flags, properties files and
// profiles, and diagnoses the cause when connecting fails. Every command that talks to a cluster uses its App.
//
// # File map
//
//	app.go               App: the client flags and the connection
//	client.go            registering the client flags, the admin client, completion of topic names
//	client_config.go     merging -b, -X, properties files, the environment and the profile
//	client_file.go       reading the file of -F, and refusing one whose brokers were not understood
//	client_file_json.go  client files in librdkafka's JSON
//	client_security.go   the files and environment variables for TLS and SASL
//	client_diagnose.go   why a connection fails, and which setting fixes it
//	profile.go           profiles: named clusters in one file
//	schema_registry.go   which schema registry is used, and with which credentials
//	known_brokers.go     falling back to other brokers when the given one does not respond
//	cluster_troubles.go  health problems that are shown when another command fails
//	operator.go          authentication with the broker secret
//	secret_use.go        how a command declares that it may use the broker secret
//	second_cluster.go    the flags for a second cluster
//	watch.go             --watch
//	follow.go            --wait: polling work in the cluster and showing its progress
//	disk_hang.go         brokers that close connections because their disks hang
//	page.go              text output whose suggested commands address the same cluster
//	naming.go            naming the cluster in suggested commands, and the profile in changes
//	confirm.go           confirmation before destructive changes
//	explain.go           client errors, with cause and fix
//	unknown_topic.go     refusing a topic that does not exist, and suggesting the nearest
//	permissions.go       the ACL permissions that each command needs, for authorization errors
package connect
