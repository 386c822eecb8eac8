# shellcheck shell=sh disable=SC2034
usage() {
  cat <<'END'
usage: sh rollout.sh [OPTION...]

  -y, --yes                   do not ask for confirmation
  --accept-problems           resume a rollout despite the problems that have stopped it
  --allow-lockout             replace tokens or other credentials even if that locks out all clients
  --allow-older-certificates  replace the installed certificates even with older ones
  --allow-outage              restart a box even if a majority depends on it
  --ignore-backup-errors      go on if a backup or its dry run fails
  --ignore-secrets            do not check that the secrets are set

  @ACCESS@
  ROLLOUT_WAIT     seconds for a box to catch up (default: 120)
  ROLLOUT_SETTLE   seconds to watch for new problems after each box (default: 10)
  ROLLOUT_BACKUPS  directory of the backups (default: @SERVICE@-backups beside the service file)
  OVID_KEY         the operator's key, or its directory (default: the keys that were deployed)
END
}

run_ovid() {
  @PROGRAM@ "$@"
}

service=@SERVICE@
boxes='@BOXES@'
release=@RELEASE@
project=@PROJECT@
file=@FILE@
secrets='@SECRETS@'
default_key=@KEYS@
key=${OVID_KEY:-$default_key}
