#!/bin/sh
# `boot.sh FOLDER IMAGE SHARE` runs the host whose files are in FOLDER, as process 1 of new mount, cgroup and process namespaces.
# The host's systemd sees only its own cgroup, and its writes go to FOLDER/disk.
set -eu
umount --recursive --lazy /sys/fs/cgroup
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t tmpfs tmpfs /run
mount -t overlay overlay -o "lowerdir=$2,upperdir=$1/disk,workdir=$1/work" "$1/root"
export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1
systemd-nspawn --boot --quiet --keep-unit --register=no --link-journal=no --console=read-only --resolv-conf=off --timezone=off \
  --machine="${1##*/}" --directory="$1/root" --bind="$3:/share"
