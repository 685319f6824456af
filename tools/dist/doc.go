// Command dist makes everything that a release consists of. `make dist` runs it.
//
//	go run . -out ../../dist                          all platforms
//	go run . -out ../../dist -platforms linux/amd64   one of them
//
// It is a module of its own, so that the product does not depend on what packs it. It
// imports only the product's settings and the names of its scripts; tools/manual tells it the
// rest. When the product's dependencies change, `go mod tidy` here brings its go.mod up to date.
//
// # Invariants
//
//  1. The same commit gives the same bytes with the same version of Go: every time stamp
//     is that of the commit, entries are sorted, and nothing of the machine is taken in.
//  2. It needs Go and git: no container engine, no dpkg, no rpm, and no root.
//
// # File map
//
//	main.go         flags, and the order in which things are made
//	release.go      what is built: version, commit, time; the files that all formats share
//	build.go        the product's program for one platform
//	manual.go       the version, man pages and completions, from tools/manual
//	docs.go         the manual, with its pictures and deploy/
//	notices.go      licences of the modules in the program
//	archive.go      .tar.gz and .zip
//	packages.go     .deb and .rpm, from files/
//	image.go        the container image, as an OCI archive
//	compat.go       the compat image: a layer for Debian's, and a Dockerfile, from files/compat/
//	sbom.go         the list of components (CycloneDX)
//	files/          what packages install: unit, configuration, scripts
package main
