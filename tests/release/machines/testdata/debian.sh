#!/bin/sh
# debian.sh ROOT ARCHIVE builds a minimal Debian 12 with systemd and a kernel in ROOT, and packs it into ARCHIVE.
set -eu
debootstrap --variant=minbase --include=systemd-sysv,kmod,iproute2,openssl,curl,openssh-server bookworm "$1"
# This kernel has NVMe and ext4 built in. It needs no initramfs, and is therefore only unpacked.
chroot "$1" sh -ec 'cd /var/cache/apt
	kernel=$(apt-cache depends linux-image-cloud-amd64 | sed -n "s/.*Depends: //p")
	apt-get download "$kernel"
	dpkg-deb --fsys-tarfile "$kernel"_*.deb | tar -C / --keep-directory-symlink -xf -
	depmod "${kernel#linux-image-}"'
# Under emulation, apt would take minutes to read the package lists.
tar -C "$1" --numeric-owner --exclude='./var/cache/apt/*' --exclude='./var/lib/apt/lists/*' -cf "$2.$$" .
mv "$2.$$" "$2"
