// Package production starts a cluster that is set up as users run one:
//
//	production.Run(t, production.Options{RoundTrip: 4 * time.Millisecond}, func(c *production.Cluster) {
//		client := rig.NewClient(t, c.Addr())
//		c.Node(2).Kill()
//		...
//	})
//
// Each broker has its own network namespace, address, rack and journalled file system. The brokers encrypt their
// connections to each other, because they are not on loopback. Clients need TLS and SCRAM, and ACLs are enforced.
// Backups go to a directory, one topic is tiered, and another has a schema.
//
// The clients and loads of package rig log in as Cluster.App, which may only write and read the topics, and use the
// groups, whose names begin with "app-". The methods of Cluster and of its nodes log in as Cluster.Admin.
//
// The package needs root, ip, nsenter and loop devices.
package production
