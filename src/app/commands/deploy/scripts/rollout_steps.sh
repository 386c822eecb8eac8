# shellcheck shell=sh disable=SC2034,SC2154
# Asks `ovid status` to compare the grid with the release, and with the state before the rollout.
compare() {
  operator status "$file" --baseline "$store/$baseline" --rollout "$@"
}

# Fails if there is a new problem, or if a restarted box does not run the release.
watch_grid() {
  for each in $restarted; do set -- "$@" --restarted "$each"; done
  compare watch "$@" >"$work/watch" && return
  sed -n 's/^say //p' "$work/watch" >"$work/problems"
  witness=$(sed -n 's/^log //p' "$work/watch")
  return 1
}

# The second argument replaces the usual advice.
stop() {
  if [ -n "$witness" ] && [ -n "$changed" ]; then
    printf '\nThe log of box %s ends with:\n' "$witness" >&2
    show_log "$witness" >&2 || true
  fi
  {
    printf '\nThe rollout has stopped: %s\n' "$1"
    sed 's/^/  /' "$work/problems"
    if [ -n "$changed" ]; then
      printf '\nThe state of %s:\n' "$service"
      compare report | sed 's/^/  /'
      [ -z "$has_backup" ] || printf '  Backups from before the rollout are in %s.\n' "$kept"
    else
      printf '\nThis run has changed no box.\n'
    fi
    printf '\nTo go on, %s; see also its --help.\n' \
      "${2:-remove the cause and run this script again}"
  } >&2
  exit 1
}

stop_at() {
  witness=${witness:-$1}
  stop "box $1 $2"
}

# The second argument is not empty if the backup may fail.
back_up() {
  backup=$1.$now.backup
  if ! { operator backup "$file" "$1" -o "$store/$backup" >/dev/null &&
    download "$backup"; }; then
    [ -n "$2" ] || stop "$1 cannot be backed up"
    echo "warning: going on without a backup of $1" >&2
    return
  fi
  has_backup=1
  echo "The backup of $1 is $kept/$backup"
  operator restore "$file" "$1" "$store/$backup" --dry-run --offline ||
    [ -n "$ignore_backup_errors" ] ||
    stop "the new code cannot start from the backup of $1" \
      "make the code read what is stored (keep the fields, or convert them in an upgrade),
and run ovid deploy and this script again"
}

# The second argument is added to the message.
check_stop() {
  [ -n "$allow_outage" ] || watch_grid --stopping "$1" --wait 15 ||
    stop "box $1 was not restarted${2-}"
}

watch_box() {
  restarted="$restarted $1"
  echo "Waiting for box $1, and then for $settle s without a new problem."
  watch_grid --wait "$wait" --settle "$settle" ||
    stop_at "$1" "was restarted, and there is a problem"
}

is_applied() {
  operator status "$file" --rollout plan >"$work/rest" && ! grep -q '^apply' "$work/rest"
}

# `ovid apply` also fails for old problems of boxes, although it has applied the file.
apply_file() {
  operator apply "$file" --yes || is_applied || stop "the service file was not applied"
}

take_step() {
  case $1 in
  require-idle)
    ! is_running "$2" || stop "box $2 is running, but does not answer"
    ;;
  backup) back_up "$2" "$ignore_backup_errors" ;;
  try-backup) back_up "$2" 1 ;;
  start)
    changed=1
    start_box "$2" || stop_at "$2" "cannot be installed or started"
    started="$started $2"
    ;;
  revive)
    if ! grep -qx "box $2" "$work/query" || ! is_reachable "$2"; then
      echo "warning: going on without box $2, whose host cannot be reached" >&2
      skipped="$skipped $2"
      return
    fi
    check_stop "$2"
    changed=1
    start_box "$2" || stop_at "$2" "cannot be installed or started"
    watch_box "$2"
    ;;
  restart)
    check_stop "$2"
    changed=1
    install_box "$2" || stop "the installation on box $2 has failed, and it was not restarted"
    check_stop "$2" ", but its next start will use the release"
    restart_box "$2" || stop_at "$2" "does not start"
    watch_box "$2"
    ;;
  found)
    operator status "$file" --wait "$wait" >"$work/problems" || stop "the service is not healthy"
    record_baseline
    ;;
  apply)
    changed=1
    apply_file
    restarted="$restarted$started"
    watch_grid --wait "$wait" --settle "$settle" ||
      stop "the file is applied, and there is a problem"
    ;;
  esac
}

record_baseline() {
  operator status "$file" --rollout baseline >"$work/baseline"
  cp "$work/baseline" "$kept/$baseline"
  upload "$baseline"
  echo "$release" >"$unfinished"
}

. ./credentials.sh

# A box whose credentials were not compared gets no release, even if its host comes back meanwhile.
check_credentials() {
  sed -n '/^applied /p' "$work/plan" >"$work/query"
  for each in $credential_options; do echo "option $each"; done >>"$work/query"
  for each in $boxes; do
    if grep -qx "revive $each" "$work/plan" && ! is_reachable "$each"; then continue; fi
    echo "box $each" >>"$work/query"
  done
  plan_credentials "$(cat "$work/query")" || stop "the credentials cannot be checked"
  planned say
  planned refuse >"$work/problems"
  [ ! -s "$work/problems" ] || stop "its credentials could lock out clients" \
    "correct the files and run ovid deploy, or pass the option that is named above"
}

confirm() {
  printf 'Go on? [y/N] '
  read -r answer || answer=''
  case $answer in
  y | Y | yes) ;;
  *) echo "Nothing was changed. --yes skips this question." >&2 && exit 1 ;;
  esac
}

yes='' accept_problems='' allow_outage='' ignore_backup_errors=''
for option; do
  case $option in
  -y | --yes) yes=1 ;;
  --accept-problems) accept_problems=1 credential_options="$credential_options ${option#--}" ;;
  --allow-lockout | --allow-older-certificates)
    credential_options="$credential_options ${option#--}"
    ;;
  --allow-outage) allow_outage=1 ;;
  --ignore-backup-errors) ignore_backup_errors=1 ;;
  --ignore-secrets) secrets='' ;;
  -h | --help) usage && exit ;;
  *) usage >&2 && exit 2 ;;
  esac
done
wait=${ROLLOUT_WAIT:-120} settle=${ROLLOUT_SETTLE:-10}
case $wait$settle in
*[!0-9]*) echo "ROLLOUT_WAIT and ROLLOUT_SETTLE are whole seconds" >&2 && exit 2 ;;
esac
case $key in /*) ;; *) key=$PWD/$key ;; esac
here=$(CDPATH='' cd -- "$(dirname -- "$0")" && pwd)
now=$(date -u +%Y%m%dT%H%M%SZ)
restarted='' started='' skipped='' changed='' has_backup='' witness=''

umask 077
kept=${ROLLOUT_BACKUPS:-$project/$service-backups}
case $kept in /*) ;; *) kept=$PWD/$kept ;; esac
[ -d "$kept" ] || { mkdir -p "$kept" && echo '*' >"$kept/.gitignore"; }
mkdir -p "$kept/.cache"
baseline=.cache/$service.baseline
unfinished=$kept/.cache/$service.unfinished
exec 9>"$kept/.cache/$service.lock"
flock -n 9 || { echo "Another rollout of $service is running." >&2 && exit 1; }
work=$(mktemp -d)
trap 'clean_up || true; rm -rf "$work"' EXIT
trap 'echo "The rollout was interrupted; run this script again to go on." >&2; exit 1' HUP INT TERM
prepare

operator status "$file" --rollout plan >"$work/plan"
sed -n 's/^say //p' "$work/plan"
: >"$work/problems"
check_credentials
[ -n "$yes" ] || confirm
[ -z "$secrets" ] || has_secrets || stop "a box would not start, because a secret is missing" \
  "add each secret to the file that is named above, and run this script again"

# A second run must not mistake the problems that the first one has caused for old ones.
if [ -z "$accept_problems" ] && grep -qsx "$release" "$unfinished"; then
  echo "This release was begun before, so problems count as new since then."
  upload "$baseline"
else
  record_baseline
fi

while read -r step subject <&8; do
  case $step in say | applied) continue ;; esac
  : >"$work/problems"
  take_step "$step" "$subject" 8<&-
done 8<"$work/plan"

rm "$unfinished"
echo
operator status "$file" || true
if [ -n "$skipped" ]; then
  printf '\nThese boxes lack the release:%s. Run this script again once they can be reached.\n' \
    "$skipped" >&2
  exit 1
fi
printf '\nThe rollout of %s is complete.\n' "$service"
