// Package systems tests the builds for other systems on Linux for amd64, under emulation. It runs the tests of the
// storage packages for linux/arm64 under qemu-user, and commands of the windows/amd64 build under Wine, against a
// broker on Linux.
//
//	apt-get install qemu-user wine wine64 binutils-mingw-w64-x86-64
//	go test -count 1 -tags rig -timeout 1h -v ./tests/release/systems
//
// HOLDFAST_RIG_WINDOWS_BINARY names an existing holdfast.exe. HOLDFAST_ALLOW_MISSING=qemu or wine runs the other test alone.
//
// qemu-user keeps the host's memory ordering and page size, so it cannot show a fault that depends on those of a real
// arm64 machine. Wine uses the host's file system, and allows some calls that Windows refuses.
package systems
