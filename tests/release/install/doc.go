// Package install installs a release as its users do: the .deb in a clean Debian, also over a running cluster of an older
// version, and the container images on Podman. `make dist` builds the release in a fresh clone, twice, to see that the bytes
// are the same. CI only unpacks the .deb, and passes a record through the broker in it.
package install
