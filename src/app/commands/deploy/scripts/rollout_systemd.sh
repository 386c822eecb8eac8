#!/bin/sh
# Rolls out this release of @SERVICE@, one box at a time. `ovid deploy` has written this script.
set -eu

. ./rollout_settings.sh

host_of() {
  @HOST_CASES@
}

# This command gets a host, the directory of its box, and the names of the secrets.
# shellcheck disable=SC2016 # The host expands it.
secrets_check=@CHECK@
# This command runs list_files as root.
# shellcheck disable=SC2016
host_listing=@LISTING@
credential_options=can-keep
copy_host='' copy=''

# Runs ssh with the given arguments. The lock is not passed on, since ssh may leave a process.
remote() {
  # shellcheck disable=SC2086 # The variable holds a command and its options.
  ${ROLLOUT_SSH:-ssh} "$@" 9>&-
}

# Runs a command on the host of a box, where sudo can ask for a password if there is a terminal.
on_host() {
  if [ -t 0 ]; then
    remote -t "$(host_of "$1")" "$2"
  else
    remote "$(host_of "$1")" "$2" </dev/null
  fi
}

# Lets the directory $2 import the packages that Node.js finds from $1, unless the release has them.
link_packages() (
  cd -P "$1" 2>/dev/null || exit 0
  while :; do
    for name in node_modules/[!@]* node_modules/@*/*; do
      if [ ! -e "$name" ] || [ -e "$2/$name" ]; then continue; fi
      # shellcheck disable=SC3013 # Both dash and bash have -ef.
      if [ -e "$work/boxes/${boxes%% *}/etc/$name" ] || [ "$name" -ef "$work/code/$name" ]; then
        continue
      fi
      [ -d "$2/${name%/*}" ] || mkdir -p "$2/${name%/*}"
      ln -s "$PWD/$name" "$2/$name"
    done
    [ "$PWD" != / ] || break
    cd ..
  done
)

# Works on a copy of the release, so that another `ovid deploy` cannot change it midway.
prepare() {
  mkdir "$work/boxes"
  for box in $boxes; do cp -R "$here/$box" "$work/boxes"; done
  cp -R "$work/boxes/${boxes%% *}/etc" "$work/code"
  [ "$file" = service.toml ] || cp "$work/code/service.toml" "$work/code/$file"
  chmod -R u+x "$work/code"
  # The code is the release's own, but its libraries are those of this machine.
  link_packages "$project" "$work/code"
  for package in "$work"/code/node_modules/* "$work"/code/node_modules/@*/*; do
    [ ! -f "$package/.ovid-workspace" ] ||
      link_packages "$project/$(cat "$package/.ovid-workspace")" "$package"
  done
  store=$kept
}

operator() (
  cd "$work/code"
  export OVID_KEY="$key"
  run_ovid "$@" </dev/null 9>&-
)

# The operator commands run here, so they use the kept files in place.
upload() { :; }
download() { :; }

is_reachable() {
  on_host "$1" true
}

is_running() {
  on_host "$1" "systemctl is-active --quiet ovid@$service-$1.service"
}

# A host that cannot be checked is left to its own step, which may skip it.
has_secrets() {
  verdict=0
  sed -nE 's/^(start|revive|restart) //p' "$work/plan" >"$work/planned"
  while read -r box <&7; do
    status=0
    on_host "$box" "$secrets_check '$(host_of "$box")' /etc/ovid/$service-$box $secrets" 7<&- ||
      status=$?
    case $status in
    0) ;;
    3) verdict=1 ;;
    *) echo "warning: the secrets of box $box cannot be checked" >&2 ;;
    esac
  done 7<"$work/planned"
  return $verdict
}

. ./list_files.sh

ask_credentials() (
  cd "$work/code"
  run_ovid status "$file" --rollout credentials 9>&-
)

# A terminal would mix the files with the prompt of sudo, so they wait in a private file instead.
read_credentials() (
  [ "$1" = installed ] || { list_files "$work/boxes/$2/etc" "$@"; exit; }
  host=$(host_of "$2")
  spool=$(remote "$host" mktemp </dev/null | tail -n 1) && [ -n "$spool" ] || exit
  trap 'remote "$host" "rm -f \"$spool\"" </dev/null' EXIT
  trap 'exit 1' HUP INT TERM
  on_host "$2" "$host_listing /etc/ovid/$service-$2 $* >'$spool'" >&2 &&
    remote "$host" "echo && cat '$spool' && rm '$spool'" </dev/null && trap - EXIT
)

# The copy contains the keys of the box, so it is private, and is deleted whatever happens.
install_box() {
  copy_host=$(host_of "$1")
  arguments="--before-restart $(planned "keep $1" | tr '\n' ' ')"
  copy=$(remote "$copy_host" 'mktemp -d' </dev/null | tail -n 1) && [ -n "$copy" ] &&
    tar -C "$work/boxes/$1" -cf - . | remote "$copy_host" "tar -C '$copy' -xmf -" &&
    on_host "$1" "trap \"rm -rf '$copy'\" EXIT; sudo sh '$copy/install.sh' $arguments" &&
    copy=''
}

restart_box() {
  on_host "$1" "sudo systemctl restart ovid@$service-$1.service"
}

# This ends a loop of restarts first. install.sh then starts the box.
start_box() {
  on_host "$1" "sudo systemctl stop ovid@$service-$1.service" && install_box "$1"
}

show_log() {
  on_host "$1" "sudo journalctl --no-pager -n 15 -u ovid@$service-$1.service"
}

clean_up() {
  [ -z "$copy" ] || remote "$copy_host" "rm -rf '$copy'" </dev/null
}

. ./rollout_steps.sh
