# The first process of a guest, whose root is the host's, read-only. It must never exit.
# Arguments: the folder of the unpacked programs, the folder that is shared with the host, and `shell` or `systemd`.
set -eu
programs=$1
shared=$2
manager=$3
busybox=$programs/bin/busybox
export PATH=/usr/sbin:/usr/bin

"$busybox" mount -t proc none /proc
"$busybox" mount -t hostfs none /media -o "$shared"
"$busybox" ip link set lo up

# Laying the programs over the host's /usr installs them for this guest alone.
"$busybox" insmod "$programs"/lib/uml/modules/*/kernel/fs/overlayfs/overlay.ko
"$busybox" mount -t overlay none /usr -o "lowerdir=$programs:/usr"

if [ "$manager" = shell ]; then
  mount -t tmpfs none /run
  export TMPDIR=/run
  exec sh /media/agent.sh
fi

# systemd gets the disk as its root, so it sees neither the host's /etc nor its /var.
mount /dev/ubda /mnt
for folder in usr media proc; do mount --bind "/$folder" "/mnt/$folder"; done
cd /mnt
busybox pivot_root . host
umount --lazy /host
exec /usr/lib/systemd/systemd
