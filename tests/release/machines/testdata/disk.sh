#!/bin/sh
# disk.sh ARCHIVE DIR makes DIR/disk and DIR/kernel from the archive of debian.sh. The disk also gets the files that
# are in DIR/root already.
set -eu
cd "$2/root"
tar --numeric-owner -xf "$1"
cp boot/vmlinuz-* ../kernel

rm -f etc/hostname # The name and the address are on the kernel's command line.
: >etc/machine-id
: >etc/resolv.conf
: >etc/apt/sources.list
printf '%s\n' '127.0.0.1 localhost' '10.0.0.1 a.example' '10.0.0.2 b.example' '10.0.0.3 c.example' >etc/hosts

cat >etc/systemd/system/rig-network.service <<'END'
[Unit]
Wants=network.target
Before=network.target network-online.target
[Service]
Type=oneshot
RemainAfterExit=yes
PassEnvironment=ADDRESS
ExecStart=modprobe -a virtio_pci virtio_net
ExecStart=ip address add ${ADDRESS}/24 dev eth0
ExecStart=ip link set eth0 up
[Install]
WantedBy=multi-user.target
END

# A connection to this port sends a script, and receives its output and exit status. SSH costs more under emulation.
cat >etc/systemd/system/rig-shell.socket <<'END'
[Socket]
ListenStream=21000
Accept=yes
[Install]
WantedBy=sockets.target
END
cat >etc/systemd/system/rig-shell@.service <<'END'
[Service]
User=root
WorkingDirectory=/root
StandardInput=socket
ExecStart=sh -c 'bash -e -o pipefail -c "$$(cat)" </dev/null; echo "exit status $$?"'
END

# The guide copies files between the machines with SSH.
mkdir -m 700 -p root/.ssh
chroot . ssh-keygen -q -t ed25519 -N '' -C rig -f /root/.ssh/id_ed25519
cp root/.ssh/id_ed25519.pub root/.ssh/authorized_keys
echo "*.example $(cat etc/ssh/ssh_host_ed25519_key.pub)" >root/.ssh/known_hosts

chroot . systemctl --quiet disable ssh.service
chroot . systemctl --quiet enable ssh.socket rig-network.service rig-shell.socket
# Without journald's audit socket, the kernel prints refused system calls on the console. The others only cost time.
chroot . systemctl --quiet mask systemd-journald-audit.socket getty.target timers.target e2scrub_reap.service modprobe@.service

mkfs.ext4 -q -E lazy_itable_init=0 -d . ../disk 8G
