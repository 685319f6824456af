// Package engine stands in for a container engine, where there is none. A container is a process in namespaces of its own,
// on an overlay of its image. The host, with the published ports, is a network namespace too, so nothing here can be
// reached from the machine, and nothing here can reach out. Programs that talk to Docker get the part of its API that
// Testcontainers uses. It needs Linux, root, iproute2 and util-linux.
//
// It is no proof that a real engine behaves the same: there are no cgroups, capabilities or seccomp, and names come from
// /etc/hosts, not from DNS.
package engine
