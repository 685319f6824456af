// Package engine runs Podman and Docker Compose for tests. Podman uses its own directories, and a private network
// namespace acts as its host, so the machine cannot reach a container and a container cannot reach the outside.
// Only an image build uses the machine's network, to fetch Debian packages. No container registry is contacted: the
// base image is built with debootstrap.
//
// The package needs Linux, root, micromamba for Compose, and these Debian 12 packages:
//
//	podman runc conmon netavark aardvark-dns iptables iproute2 debootstrap
package engine
