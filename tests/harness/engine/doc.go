// Package engine runs Podman and Docker Compose for a test. Podman gets directories of its own and a network namespace as its
// host, so the machine cannot reach a container, and a container cannot reach out. Only the build of an image uses the
// machine's network, for Debian's packages. No registry is asked: the base image is made with debootstrap.
//
// It needs Linux, root, micromamba for Compose, and these packages of Debian 12:
//
//	podman runc conmon netavark aardvark-dns iptables iproute2 debootstrap
package engine
