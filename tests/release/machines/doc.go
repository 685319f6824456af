// Package machines runs the .deb under systemd on three virtual machines, each with its own Debian kernel, clock and
// disk. It installs a secured cluster with the unchanged commands of docs/guide/install.md. Under a light load, it then
// renews the certificates, cuts the power of one machine and of all three, reboots one, and upgrades the package on each.
//
// After each event, the cluster must become healthy by itself, and hold every acknowledged record once and in order.
// The unit must refuse none of the broker's system calls. A second test shows that these checks catch a broker that
// skips fsync, and a unit that forbids mincore.
//
//	go test -count 1 -tags rig -timeout 1h -v ./tests/release/machines
//
// The rig needs root on amd64, and Debian's qemu-system-x86, debootstrap, e2fsprogs and iproute2. It builds a Debian 12
// once, in the user's cache directory. QEMU emulates the processors in software, in a network namespace without a
// route to the outside. HOLDFAST_RIG_DIST names the directory of an existing release.
//
// The rig has these limits:
//
//   - The machines' clocks run slowly, five times on a host of 3 GHz. This stretches every timeout, and changes no setting.
//     At full speed on a busy host, brokers miss their heartbeats, and commands exceed their fixed timeouts for a login.
//     A boot sets the clock, so `cluster health` may warn that the clocks differ.
//   - The first machine is also the operator's, and reaches itself through SSH like the others.
//   - A power cut kills QEMU. It loses the page cache, but no write that has reached the virtual disk.
//   - The newer package has the same files under a higher version. Package install upgrades from older releases.
package machines
