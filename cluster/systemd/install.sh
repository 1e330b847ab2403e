#!/bin/sh
# Installs this folder, which `fencepost deploy` wrote, under systemd. Run it as root:
#
#     sh install.sh [fencepost-VERSION-linux-ARCH.tar.gz] [--no-start | --restart]
#                   [--form | --empty | --bootstrap=N | -- COMMAND…]
#     sh install.sh --check
#
# It unpacks the archive into /opt, and copies a node's folder to /etc/fencepost. A later run updates both. The folder of
# the scheduled backups goes to /etc/fencepost-backup, and takes no flag.
#
#     --no-start     leaves a stopped node stopped.
#     --restart      restarts a running node. Only one member may be down at a time, so this is not the default.
#     --form         lets the node bootstrap a new cluster, if this is the first installation on the host.
#     --empty        sets the data of a stopped node aside.
#     --bootstrap=N  does so only once for the token floor N, and lets the node bootstrap.
#     -- COMMAND     does so only once, after `fencepost COMMAND --data-dir …` has written the new data. After a restore or a
#                    recovery, the node may bootstrap.
#     --check        only checks that this folder is not older than the installed one.
#
# An interrupted run can be repeated.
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
# The list of runs is installed first, so that it also protects the files of an interrupted run.
[ ! -e "$here/runs.txt" ] || files="runs.txt $files"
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
# The settings of a bootstrap matter only to the next start, so their change needs no restart. Only the folders of
# 0.8.0 have form and requireHold.
settings() { grep -sEv '^(members|form|requireHold|holdMs):' "$1" || true; }
same() { ! grep -qs "^$1:" $config/node.yaml || grep "^$1:" $config/node.yaml | grep -qFxf - "$here/node.yaml"; }
# This is the permit of `fencepost allow-bootstrap`. The node deletes it when it becomes a member.
allow_bootstrap() { install -o $name -g $name -m 600 /dev/null "$1/BOOTSTRAP"; }
running() { systemctl is-active --quiet fencepost; }
move_contents() { find "$1/" -mindepth 1 -maxdepth 1 ! -name lost+found -exec mv -t "$2" {} +; }

# Prints the line of installed.sha256 that says that the contents of $1 were installed as $2. The installers up to 0.5.0
# do not read runs.txt. They do not know the mark * either, so they cannot replace the access file with an older one.
hash_line() {
  case $2 in */access.yaml) mark='*' ;; *) mark=' ' ;; esac
  echo "$(sha256sum <"$1" | cut -c 1-64) $mark$2"
}

runs() { grep -sEo '^[0-9]{8}T[0-9]{6}Z-[0-9a-f]{8}' "$1/runs.txt" || true; }
# An older copy of the directory would bring back revoked tokens, and lock newer clients out.
reject_older_folder() {
  latest=$(runs $config | tail -n 1)
  if [ -z "$latest" ] || runs "$here" | grep -qFx "$latest"; then return; fi
  # A directory that shares neither a run nor a CA with this host is no copy. Other checks apply to it.
  runs "$here" | grep -qFf - $config/runs.txt || roots $config/ca.pem | grep -qFf - "$here/ca.pem" || return 0
  fail "This folder is out of date. It lacks these runs of fencepost deploy, which this host has:

$(runs "$here" | grep -vFf - $config/runs.txt | sed -n 's/^[0-9]/  &/p')

Repeat your command in the copy of the directory that has them. If that copy is lost, make their changes again in yours,
above all each revoked or rotated bearer token. Then delete $config/runs.txt on every host, and install the folders.
See \"An older copy of the directory\" in docs/operations/change.md."
}

# A second move would separate the node from its peers, and a second rebuild with one floor could lower the tokens.
has_written_data() {
  [ -n "$writer" ] && [ -e $config/installed.command ] && [ -n "$(ls -I lost+found $data 2>/dev/null)" ] || return 1
  case $writer in
    # A cluster may return to earlier addresses.
    move\ *) [ "$(tail -n 1 $config/installed.command)" = "$writer" ] ;;
    *) grep -qFx -- "$writer" $config/installed.command ;;
  esac
}

# The name of the new data's directory tells a later run how far an interrupted one came:
#   .writing-*  The new data is incomplete, and the old data is in place.
#   .written    The new data is complete, and the old data is being set aside.
#   .placing    The new data is being moved into place.
discard_incomplete_data() {
  for path in "$data".writing-*; do
    [ -e "$path" ] || continue
    # A move retires its source just before its end. No node has run on its result, so the source is still current.
    for word in $data "$@"; do
      if grep -qsF -- "moved to $path;" "$word/RETIRED"; then rm -- "$word/RETIRED"; fi
    done
    rm -rf "$path"
  done
}
# The data directory may be a mount point, so its contents move.
place_new_data() {
  if [ -e $data.written ]; then
    [ -e $data.replaced ] || mkdir -m 700 $data.replaced
    move_contents $data $data.replaced
    cat $config/installed.pending >>$config/installed.command
    mv -T $data.written $data.placing
  fi
  if [ -e $data.replaced ]; then
    aside=$(mktemp -u "$data.old-$(date -u +%Y%m%dT%H%M%SZ)-XXX")
    mv -T $data.replaced "$aside"
    rmdir "$aside" 2>/dev/null || echo "The old data is in $aside. Never start a node on it."
  fi
  move_contents $data.placing $data
  sync -f $data/ $config
  rmdir $data.placing
}

archive='' start=yes new_data='' writer='' only_check='' form=''
while [ $# -gt 0 ]; do
  word=$1
  shift
  case $name:$word in
    fencepost:--no-start) start=no ;;
    fencepost:--restart) start=again ;;
    fencepost:--form) form=yes ;;
    fencepost:--empty) new_data=empty ;;
    fencepost:--bootstrap=?*) new_data=empty writer=$word ;;
    fencepost:--check) only_check=yes ;;
    fencepost:--) new_data=written writer=$* && break ;;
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
reject_older_folder
if [ -n "$only_check" ]; then
  echo 'This host has no newer folder.'
  exit
fi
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
  [ ! -e "$old" ] || cmp -s "$old" "$here/$file" ||
    grep -qsFx -e "$(hash_line "$old" "$old")" -e "$(sha256sum "$old")" $config/installed.sha256 ||
    fail "$old was edited on this host. Make the same edit in the folder of fencepost deploy, and then delete $old."
done
if [ -e $data.written ] || [ -e $data.placing ]; then
  ! running || fail 'The node is running, but an interrupted run was replacing its data. To go on, run: systemctl stop fencepost.'
  systemctl stop fencepost 2>/dev/null || true
  echo 'An interrupted run has written new data, which is now put in place.'
  place_new_data
fi
if has_written_data; then
  echo 'This command has already written the data, which is kept. For a new attempt, repeat the task of fencepost deploy.'
  new_data=
fi
if [ -n "$new_data" ]; then
  ! running || fail 'The node is running. If its data is really to be replaced, run: systemctl stop fencepost.'
  for path in "$data".new-*; do
    [ ! -e "$path" ] || echo "An older installer left $path, which this run does not use. Delete it once the cluster is healthy."
  done
else
  [ ! -e $config/peer-ca.pem ] || roots $config/peer-ca.pem | grep -qFf - "$here/peer-ca.pem" ||
    fail "This host runs a node with another CA. Use the directory that deployed it. If the host has missed a change of the CAs, delete $config/peer-ca.pem."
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
version=$("$program" version 2>&1) || fail "The command $name does not run ($version). Give the server archive for $(uname -m)."
[ -z "$archive" ] || echo "The archive has version $(echo "$version" | paste -sd ' ')."
[ $name != fencepost ] || "$program" config check "$here/node.yaml" >/dev/null || fail "Correct the node's folder."
id $name >/dev/null 2>&1 || useradd --system --user-group --home-dir $data --shell /usr/sbin/nologin $name

if [ -n "$new_data" ]; then
  # A node that waits for its next restart does not count as running. A new host has no unit yet.
  systemctl stop fencepost 2>/dev/null || true
  install -d -m 700 $data
  discard_incomplete_data "$@"
  fresh=$(mktemp -d $data.writing-XXXXXX) status=0 report=''
  [ $new_data = empty ] || report=$(umask 077 && "$program" "$@" --data-dir "$fresh") || status=$?
  # A failed copy of the history does not fail the command.
  printf '%s\n' "$report" | grep '^history' || true
  # The command may have opened the old data as root.
  chown -R $name:$name $data/ "$fresh"
  [ $status = 0 ] || { discard_incomplete_data "$@" && fail 'The old data is still in place.'; }
  case $writer in --bootstrap=* | 'snapshot restore '* | 'recover '*) allow_bootstrap "$fresh" ;; esac
  install -d $config
  printf '%s\n' "$writer" >$config/installed.pending
  mv -T "$fresh" $data.written
  place_new_data
fi

# On a host that was installed before, an empty data directory may be a lost disk.
if [ -n "$form" ] && [ ! -e $config/installed.sha256 ] && [ ! -e $data/MARK ]; then
  install -d -o $name -g $name -m 700 $data
  allow_bootstrap $data
fi

if [ -n "$archive" ]; then
  # A corrected archive may have the version of an installed one.
  folder=/opt/$release-$(sha256sum <"$archive" | cut -c 1-12)
  [ -e "$folder" ] || mv "$unpacked/$release" "$folder"
  ln -sf "$folder/bin/fencepost" $link
fi
install -d $config
[ -L $config/data ] || ln -sT $data $config/data
needs_restart=
for file in $files; do
  new=$(target "$file") mode=644
  case $file in
    node.yaml | "$name.service") [ "$(settings "$here/$file")" = "$(settings "$new")" ] || needs_restart=yes ;;
    runs.txt | access.yaml | ca.pem | peer-ca.pem | server.pem | peer.pem | "$name.timer") ;;
    *) mode=640 ;;
  esac
  # A running node must not read half of a file.
  install -g $name -m $mode "$here/$file" "$new.new"
  # After an interruption, neither version of the file may count as an edit.
  hash_line "$new.new" "$new" | tee -a $config/installed.sha256
  mv "$new.new" "$new"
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
elif running && [ ! -e $data/MARK ]; then
  # A node reads the list of members only when it starts. Until it has joined, it has no MARK and serves nobody.
  systemctl restart fencepost
  echo 'The node has not joined a cluster yet, so it has restarted with its new files.'
elif running; then
  systemctl reload fencepost
  echo 'The node reloads its certificates and its access file.'
  # The process is asked, because an earlier run may have changed the program.
  installed=$(readlink $link || true)
  case $installed in /opt/*/bin/fencepost)
    grep -qsF "${installed%bin/fencepost}" "/proc/$(systemctl show -p MainPID --value fencepost)/cmdline" || needs_restart=yes ;;
  esac
  [ -z "$needs_restart" ] || echo 'Its program or settings changed. On one host at a time, ask fencepost member can-stop, and then run: systemctl restart fencepost'
elif [ $start = no ]; then
  install -d -o fencepost -g fencepost -m 700 $data
  echo 'The node is installed. To start it, run: systemctl enable --now fencepost'
else
  systemctl enable --now fencepost
  echo 'The node is running. For its log, run: journalctl -u fencepost'
fi
