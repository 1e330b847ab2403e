#!/bin/sh
# Installs the node of this folder, which `fencepost init` wrote, as a systemd service. Run it as root:
#
#     sh install.sh [--no-start] [fencepost-VERSION-linux-ARCH.tar.gz]
#
# It unpacks the archive into /opt, and copies the folder to /etc/fencepost. A later run updates both. It restarts no
# running node, because only one member may be down at a time. --no-start leaves a stopped node stopped, for a restore.
set -eu
# Some distributions leave these out of sudo's path.
PATH=$PATH:/usr/local/bin:/usr/sbin
umask 022
here=$(dirname "$0")
config=/etc/fencepost
files='node.yaml access.yaml ca.pem peer-ca.pem server-key.pem server.pem peer-key.pem peer.pem fencepost.service'

fail() {
  echo "install.sh: $* Nothing was installed." >&2
  exit 2
}
target() {
  if [ "$1" = fencepost.service ]; then echo "/etc/systemd/system/$1"; else echo "$config/$1"; fi
}
# The first line of a certificate contains its random serial number.
roots() { sed -n '/BEGIN CERTIFICATE/{n;p;}' "$1"; }

start=yes
[ "${1:-}" != --no-start ] || { start=no && shift; }
[ "$(id -u)" = 0 ] || fail 'Run this script as root.'
[ $# -le 1 ] || fail 'Give at most one archive.'
command -v systemctl >/dev/null || fail "This host has no systemd. Run: fencepost start --config $here/node.yaml."
[ ! -e "$here/data" ] || fail "The node has run from $here. Stop it, and rename $here/data to /var/lib/fencepost."
# The settings and the access file may name further files, such as an issuer's keys.
for path in "$here"/*; do
  file=${path##*/}
  case " $files install.sh " in *" $file "*) continue ;; esac
  case $file in *[!A-Za-z0-9._~-]*) fail "Rename $path: a name has only letters, digits and ._-." ;; esac
  [ -f "$path" ] || fail "$path is not a file. Put the files that the node needs directly into its folder."
  files="$files $file"
done
for file in $files; do
  [ -f "$here/$file" ] || fail "$here/$file is missing. Copy the node's whole folder."
  old=$(target "$file")
  [ ! -e "$old" ] || cmp -s "$old" "$here/$file" || grep -qsFx "$(sha256sum "$old")" $config/installed.sha256 ||
    fail "$old was edited on this host. Make the same edit in the node's folder, and then delete $old."
done
[ ! -e $config/peer-ca.pem ] || roots $config/peer-ca.pem | grep -qFf - "$here/peer-ca.pem" ||
  fail "This host runs a node with another CA. Use the directory of the first fencepost init."
[ ! -e $config/node.yaml ] || grep '^nodeId:' $config/node.yaml | grep -qFxf - "$here/node.yaml" ||
  fail "This host runs another node ($(grep '^nodeId:' $config/node.yaml)). Copy that node's folder."

program=fencepost
if [ $# = 1 ]; then
  unpacked=$(mktemp -d /opt/.fencepost-XXXXXX)
  trap 'rm -rf "$unpacked"' EXIT
  tar -xzf "$1" --no-same-owner -C "$unpacked" || fail "$1 cannot be unpacked. Copy it again."
  release=$(ls "$unpacked")
  program=$unpacked/$release/bin/fencepost
fi
"$program" version >/dev/null || fail "The command fencepost does not run. Give the server archive for $(uname -m)."
"$program" config check "$here/node.yaml" >/dev/null || fail "Correct the node's folder."

needs_restart=
if [ $# = 1 ]; then
  [ -e "/opt/$release" ] || mv "$unpacked/$release" /opt/
  [ "$(readlink /usr/local/bin/fencepost)" = "/opt/$release/bin/fencepost" ] || needs_restart=yes
  ln -sf "/opt/$release/bin/fencepost" /usr/local/bin/fencepost
fi
id fencepost >/dev/null 2>&1 ||
  useradd --system --user-group --home-dir /var/lib/fencepost --shell /usr/sbin/nologin fencepost
install -d $config
[ -L $config/data ] || ln -sT /var/lib/fencepost $config/data
for file in $files; do
  new=$(target "$file") mode=644
  case $file in
    node.yaml | fencepost.service) cmp -s "$here/$file" "$new" || needs_restart=yes ;;
    access.yaml | ca.pem | peer-ca.pem | server.pem | peer.pem) ;;
    *) mode=640 ;;
  esac
  # A running node must not read half of a file.
  install -g fencepost -m $mode "$here/$file" "$new.new"
  mv "$new.new" "$new"
  sha256sum "$new"
done >$config/installed.new
mv $config/installed.new $config/installed.sha256

systemctl daemon-reload
if systemctl is-active --quiet fencepost; then
  systemctl reload fencepost
  echo 'The node reloads its certificates and its access file.'
  [ -z "$needs_restart" ] || echo 'Its program or settings changed. On one host at a time, run: systemctl restart fencepost'
elif [ $start = no ]; then
  install -d -o fencepost -g fencepost -m 700 /var/lib/fencepost
  echo 'The node is installed. To start it, run: systemctl enable --now fencepost'
else
  systemctl enable --now fencepost
  echo 'The node is running. For its log, run: journalctl -u fencepost'
fi
