#!/bin/sh
# Installs this folder, which `fencepost init` wrote, under systemd. Run it as root:
#
#     sh install.sh [fencepost-VERSION-linux-ARCH.tar.gz] [--no-start | --restart] [--empty | -- COMMAND…]
#
# It unpacks the archive into /opt, and copies a node's folder to /etc/fencepost. A later run updates both. The folder of
# the scheduled backups goes to /etc/fencepost-backup, and takes no flag.
#
#     --no-start   leaves a stopped node stopped.
#     --restart    restarts a running node. Only one member may be down at a time, so this is not the default.
#     --empty      sets the data of a stopped node aside.
#     -- COMMAND   does so too, once `fencepost COMMAND --data-dir …` has written the new data.
set -eu
# Some distributions leave these out of sudo's path.
PATH=$PATH:/usr/local/bin:/usr/sbin
umask 022
here=$(dirname "$0")
if [ -e "$here/fencepost-backup.timer" ]; then
  name=fencepost-backup
  files='endpoints ca.pem token fencepost-backup.service fencepost-backup.timer'
else
  name=fencepost
  files='node.yaml access.yaml ca.pem peer-ca.pem server-key.pem server.pem peer-key.pem peer.pem fencepost.service'
fi
config=/etc/$name data=/var/lib/$name link=/usr/local/bin/$name

fail() {
  echo "install.sh: $* Nothing was installed." >&2
  exit 2
}
target() {
  case $1 in "$name.service" | "$name.timer") echo "/etc/systemd/system/$1" ;; *) echo "$config/$1" ;; esac
}
# The first line of a certificate contains its random serial number.
roots() { sed -n '/BEGIN CERTIFICATE/{n;p;}' "$1"; }
# The settings of a bootstrap matter only to the next start, so their change needs no restart.
settings() { grep -sEv '^(members|form|requireHold|holdMs):' "$1" || true; }
same() { ! grep -qs "^$1:" $config/node.yaml || grep "^$1:" $config/node.yaml | grep -qFxf - "$here/node.yaml"; }
running() { systemctl is-active --quiet fencepost; }
move_contents() { find "$1/" -mindepth 1 -maxdepth 1 ! -name lost+found -exec mv -t "$2" {} +; }

archive='' start=yes new_data=''
while [ $# -gt 0 ]; do
  word=$1
  shift
  case $name:$word in
    fencepost:--no-start) start=no ;;
    fencepost:--restart) start=again ;;
    fencepost:--empty) new_data=empty ;;
    fencepost:--) new_data=written && break ;;
    "$name":-*) fail "There is no flag $word. The top of this script lists the flags." ;;
    *)
      [ -z "$archive" ] || fail 'Give at most one archive.'
      archive=$word
      ;;
  esac
done

[ "$(id -u)" = 0 ] || fail 'Run this script as root.'
command -v systemctl >/dev/null || fail "This host has no systemd. Run the ExecStart of $name.service on the files in $here."
[ ! -e "$here/data" ] || fail "The node has run from $here. Stop it, and rename $here/data to $data."
# The settings and the access file may name further files, such as an issuer's keys.
for path in "$here"/*; do
  file=${path##*/}
  case " $files install.sh " in *" $file "*) continue ;; esac
  case $file in *[!A-Za-z0-9._~-]*) fail "Rename $path: a name has only letters, digits and ._-." ;; esac
  [ -f "$path" ] || fail "$path is not a file. Put the files that the node needs directly into its folder."
  files="$files $file"
done
for file in $files; do
  [ -f "$here/$file" ] || fail "$here/$file is missing. Copy the whole folder."
  old=$(target "$file")
  [ ! -e "$old" ] || cmp -s "$old" "$here/$file" || grep -qsFx "$(sha256sum "$old")" $config/installed.sha256 ||
    fail "$old was edited on this host. Make the same edit in the folder of fencepost init, and then delete $old."
done
# A second move would separate the node from its peers, and a second restore with one floor could lower the tokens.
if [ "$new_data" = written ] && [ -n "$(ls $data 2>/dev/null)" ] && grep -qsFx -- "$*" $config/installed.command; then
  echo 'This command has already written the data, which is kept. For a new attempt, run fencepost init again.'
  new_data=
fi
if [ -n "$new_data" ]; then
  ! running || fail 'The node is running. If its data is really to be replaced, run: systemctl stop fencepost.'
  for path in "$data".new-*; do
    [ ! -e "$path" ] || fail "An interrupted run left $path. Delete it, unless $data is retired or incomplete: then it has the new data."
  done
else
  [ ! -e $config/peer-ca.pem ] || roots $config/peer-ca.pem | grep -qFf - "$here/peer-ca.pem" ||
    fail "This host runs a node with another CA. Use the directory of the first fencepost init. If the host has missed a change of the CAs, delete $config/peer-ca.pem."
  same nodeId ||
    fail "This host runs another node ($(grep '^nodeId:' $config/node.yaml)). Copy that node's folder. If it has left the cluster, stop it and add --empty."
fi
same cluster || fail "This host belongs to another $(grep '^cluster:' $config/node.yaml). If that one is gone, delete $config."

program=$name
if [ -n "$archive" ]; then
  unpacked=$(mktemp -d /opt/.fencepost-XXXXXX)
  trap 'rm -rf "$unpacked"' EXIT
  tar -xzf "$archive" --no-same-owner -C "$unpacked" || fail "$archive cannot be unpacked. Copy it again."
  release=$(ls "$unpacked")
  program=$unpacked/$release/bin/fencepost
fi
"$program" version >/dev/null || fail "The command $name does not run. Give the server archive for $(uname -m)."
[ $name != fencepost ] || "$program" config check "$here/node.yaml" >/dev/null || fail "Correct the node's folder."
id $name >/dev/null 2>&1 || useradd --system --user-group --home-dir $data --shell /usr/sbin/nologin $name

if [ -n "$new_data" ]; then
  # A node that waits for its next restart does not count as running. A new host has no unit yet.
  systemctl stop fencepost 2>/dev/null || true
  install -d -m 700 $data
  fresh=$(mktemp -d $data.new-XXXXXX) status=0
  [ $new_data = empty ] || (umask 077 && "$program" "$@" --data-dir "$fresh" >/dev/null) || status=$?
  # The command may have opened the old data as root.
  chown -R $name:$name $data/ "$fresh"
  [ $status = 0 ] || { rm -rf "$fresh" && fail 'The old data is still in place.'; }
  # The directory may be a mount point, so its contents move.
  aside=$(mktemp -d "$data.old-$(date -u +%Y%m%dT%H%M%SZ)-XXX")
  move_contents $data "$aside"
  move_contents "$fresh" $data
  sync -f $data/
  rmdir "$fresh"
  rmdir "$aside" 2>/dev/null || echo "The old data is in $aside. Never start a node on it."
fi

if [ -n "$archive" ]; then
  # A corrected archive may have the version of an installed one.
  folder=/opt/$release-$(sha256sum <"$archive" | cut -c 1-12)
  [ -e "$folder" ] || mv "$unpacked/$release" "$folder"
  ln -sf "$folder/bin/fencepost" $link
fi
install -d $config
printf '%s\n' "$*" >$config/installed.command
[ -L $config/data ] || ln -sT $data $config/data
needs_restart=
for file in $files; do
  new=$(target "$file") mode=644
  case $file in
    node.yaml | "$name.service") [ "$(settings "$here/$file")" = "$(settings "$new")" ] || needs_restart=yes ;;
    access.yaml | ca.pem | peer-ca.pem | server.pem | peer.pem | "$name.timer") ;;
    *) mode=640 ;;
  esac
  # A running node must not read half of a file.
  install -g $name -m $mode "$here/$file" "$new.new"
  mv "$new.new" "$new"
  sha256sum "$new"
done >$config/installed.new
mv $config/installed.new $config/installed.sha256

systemctl daemon-reload
if [ $name = fencepost-backup ]; then
  systemctl enable --now fencepost-backup.timer
  # A wrong address or token must show now, and not on the day of a restore.
  systemctl start fencepost-backup.service
  echo "A backup is in $data. For the log of later ones, run: journalctl -u fencepost-backup"
elif running && [ $start = again ]; then
  systemctl restart fencepost
  echo 'The node has restarted.'
elif running; then
  systemctl reload fencepost
  echo 'The node reloads its certificates and its access file.'
  # The process is asked, because an earlier run may have changed the program.
  installed=$(readlink $link || true)
  case $installed in /opt/*/bin/fencepost)
    grep -qsF "${installed%bin/fencepost}" "/proc/$(systemctl show -p MainPID --value fencepost)/cmdline" || needs_restart=yes ;;
  esac
  [ -z "$needs_restart" ] || echo 'Its program or settings changed. On one host at a time, run: systemctl restart fencepost'
elif [ $start = no ]; then
  install -d -o fencepost -g fencepost -m 700 $data
  echo 'The node is installed. To start it, run: systemctl enable --now fencepost'
else
  systemctl enable --now fencepost
  echo 'The node is running. For its log, run: journalctl -u fencepost'
fi
