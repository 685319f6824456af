// Package install installs a release as its users do: the .deb in a clean Debian, and the
// file system of the container image. `make dist` builds it, twice, to see that the bytes
// are the same. CI only unpacks the .deb, and passes a record through the broker in it.
package install
