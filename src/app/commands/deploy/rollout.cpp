#include "app/commands/deploy/rollout.hpp"

#include <cstdint>
#include <filesystem>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "app/commands/deploy/install_script.hpp"
#include "core/base/text_hash.hpp"
#include "platform/os/invocation.hpp"

namespace ovid::app {
namespace {

constexpr const char* kRolloutSettings = R"sh(#!/bin/sh
# Rolls out this release of {service}, one box at a time. `ovid deploy` has written this script.
set -eu

usage() {{
  cat <<'END'
usage: sh rollout.sh [OPTION...]

  -y, --yes               do not ask for confirmation
  --accept-problems       resume a rollout despite the problems that have stopped it
  --allow-outage          restart a box even if a majority depends on it
  --ignore-backup-errors  go on if a backup or its dry run fails
  --ignore-secrets        do not check that the secrets are set

  {access}
  ROLLOUT_WAIT     seconds for a box to catch up (default: 120)
  ROLLOUT_SETTLE   seconds to watch for new problems after each box (default: 10)
  ROLLOUT_BACKUPS  directory of the backups (default: {service}-backups beside the service file)
  OVID_KEY         the operator's key, or its directory (default: the keys that were deployed)
END
}}

service={service}
release={release:016x}
project={project}
file={file}
secrets='{secrets}'
default_key={keys}
key=${{OVID_KEY:-$default_key}}
)sh";

constexpr const char* kRolloutOverSsh = R"sh(
host_of() {{
  case $1 in{hosts}
  esac
}}

run_ovid() {{
  {program} "$@"
}}

boxes='{boxes}'

# This command gets a host, the directory of its box, and the names of the secrets.
# shellcheck disable=SC2016 # The host expands it.
secrets_check={check}
)sh";

constexpr const char* kSecretsCheck = R"sh(host=$1 etc=$2 status=0
shift 2
for name; do
    sets_secret "$etc" "$name" && continue
    echo "Host $host lacks $name in $etc/secrets.env" >&2
    status=3
done
exit $status)sh";

constexpr const char* kSystemdFunctions = R"sh(copy_host='' copy=''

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

# Works on a copy of the release, so that another `ovid deploy` cannot change it midway.
prepare() {
  mkdir "$work/boxes"
  for box in $boxes; do cp -R "$here/$box" "$work/boxes"; done
  cp -R "$work/boxes/${boxes%% *}/etc" "$work/code"
  [ "$file" = service.toml ] || cp "$work/code/service.toml" "$work/code/$file"
  chmod -R u+x "$work/code"
  # The code is the release's own, but its libraries are those of this machine.
  if [ -e "$project/node_modules" ] && [ ! -e "$work/code/node_modules" ]; then
    ln -s "$project/node_modules" "$work/code"
  fi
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

# The copy contains the keys of the box, so it is private, and is deleted whatever happens.
install_box() {
  copy_host=$(host_of "$1")
  copy=$(remote "$copy_host" 'mktemp -d' </dev/null | tail -n 1) && [ -n "$copy" ] &&
    tar -C "$work/boxes/$1" -cf - . | remote "$copy_host" "tar -C '$copy' -xmf -" &&
    on_host "$1" "trap \"rm -rf '$copy'\" EXIT; sudo sh '$copy/install.sh' --before-restart" &&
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
)sh";

constexpr const char* kRolloutPod = R"sh(pod={service}-rollout-$$

# This pod runs the operator commands, with the image and the code of the release.
operator_pod() {{
  printf 'metadata: {{name: "%s", labels: {{app.kubernetes.io/name: ovid-rollout}}}}\n' "$pod"
  cat <<'END'
apiVersion: v1
kind: Pod
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 0
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    seccompProfile: {{type: RuntimeDefault}}
  containers:
    - name: ovid
      image: {image}
      imagePullPolicy: IfNotPresent
      command: [sleep, "86400"]
      workingDir: /tmp
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {{drop: [ALL]}}
      volumeMounts:
        - {{name: tmp, mountPath: /tmp}}
  volumes:
    - {{name: tmp, emptyDir: {{}}}}
END
}}

pack_code() {{
  tar -C "$here/code" -cf - --{code}
}}
)sh";

constexpr const char* kKubernetesFunctions = R"sh(
kube() {
  # shellcheck disable=SC2086 # The variable holds a command and its options.
  ${ROLLOUT_KUBECTL:-kubectl} "$@" 9>&-
}

# Works on a copy of the manifests, so that another `ovid deploy` cannot change them midway.
prepare() {
  cp "$here/service.yaml" "$here/secrets.yaml" "$work"
  [ ! -d "$key" ] || key=$key/operator.key_secret
  [ -e "$key" ] || key=/dev/null
  operator_pod | kube create -f -
  kube wait --for=condition=Ready "--timeout=${wait}s" "pod/$pod"
  pack_code | kube exec -i "$pod" -- tar -xmf -
  [ "$file" = service.toml ] || kube exec "$pod" -- cp service.toml "./$file"
  kube exec "$pod" -- mkdir -p .cache
  store=.
}

# The key never reaches the disk of the pod.
operator() {
  kube exec -i "$pod" -- env OVID_KEY=/dev/stdin ovid "$@" <"$key"
}

upload() {
  kube exec -i "$pod" -- dd status=none "of=$1" <"$kept/$1"
}

download() {
  kube exec "$pod" -- cat "./$1" >"$kept/$1.partial" && mv "$kept/$1.partial" "$kept/$1"
}

is_reachable() { :; }

is_running() {
  kube exec "$service-$1-0" -- ovid probe /var/lib/ovid/probe.socket --live >/dev/null 2>&1
}

has_secrets() {
  verdict=0
  for name in $secrets; do
    if ! value=$(kube get secret "$service-secrets" --ignore-not-found \
      -o "jsonpath={.data.$name}"); then
      echo "warning: the secret $name cannot be checked" >&2
    elif [ -z "$value" ]; then
      echo "The Secret $service-secrets lacks $name" >&2
      verdict=1
    fi
  done
  return $verdict
}

# The manifests are those of all boxes. A pod keeps its code until it is deleted.
has_manifests=''
install_box() {
  [ -n "$has_manifests" ] || kube apply -f "$work/secrets.yaml" -f "$work/service.yaml" || return
  has_manifests=1
}

restart_box() {
  kube delete pod --ignore-not-found "$service-$1-0"
}

start_box() {
  install_box "$1" && restart_box "$1"
}

show_log() {
  kube logs --tail=15 "$service-$1-0"
}

clean_up() {
  kube delete pod --ignore-not-found --wait=false "$pod" >/dev/null
}
)sh";

constexpr const char* kRolloutSteps = R"sh(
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
    if ! is_reachable "$2"; then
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
  --accept-problems) accept_problems=1 ;;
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
[ -n "$yes" ] || confirm
: >"$work/problems"
[ -z "$secrets" ] || has_secrets || stop "a box would not start, because a secret is missing"

# A second run must not mistake the problems that the first one has caused for old ones.
if [ -z "$accept_problems" ] && grep -qsx "$release" "$unfinished"; then
  echo "This release was begun before, so problems count as new since then."
  upload "$baseline"
else
  record_baseline
fi

while read -r step subject <&8; do
  [ "$step" != say ] || continue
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
)sh";

/// `identity` stands for whatever the release has besides its file and its code.
std::string rollout_settings(const Deployment& deployment, const Workstation& workstation,
                             const char* access, const std::string& identity) {
  std::uint64_t release = base::text_hash(deployment.service.text, base::text_hash(identity));
  for (const auto& [path, contents] : deployment.code)
    release = base::text_hash(contents, base::text_hash(path, release));
  const std::filesystem::path file = workstation.service_file;
  // The script's copy has the name of the original, so that the commands in messages can be pasted.
  std::string name = file.filename();
  if (name.starts_with('-') || deployment.code.contains(name)) name = "service.toml";
  return fmt::format(
      kRolloutSettings, fmt::arg("service", deployment.service.name), fmt::arg("access", access),
      fmt::arg("release", release), fmt::arg("project", shell_word(file.parent_path().string())),
      fmt::arg("secrets", fmt::to_string(fmt::join(deployment.service.secrets, " "))),
      fmt::arg("file", shell_word(name)), fmt::arg("keys", shell_word(workstation.keys)));
}

}  // namespace

DeployedFiles systemd_rollout(const Deployment& deployment, const Workstation& workstation) {
  std::string hosts;
  std::string boxes;
  for (const config::Box& box : deployment.service.boxes) {
    hosts += fmt::format("\n  ({}) echo {} ;;", shell_word(box.name), shell_word(box.host));
    boxes += (boxes.empty() ? "" : " ") + box.name;
  }
  const std::string check =
      "sudo sh -c " + shell_word(sets_secret_function() + kSecretsCheck) + " sh";
  const char* const access = "ROLLOUT_SSH      the command that reaches a host (default: ssh)";
  return {{"rollout.sh",
           rollout_settings(deployment, workstation, access, "") +
               fmt::format(kRolloutOverSsh, fmt::arg("hosts", hosts), fmt::arg("boxes", boxes),
                           fmt::arg("program", workstation.program),
                           fmt::arg("check", shell_word(check))) +
               kSystemdFunctions + kRolloutSteps}};
}

DeployedFiles kubernetes_rollout(const Deployment& deployment, const Workstation& workstation,
                                 const std::string& image) {
  DeployedFiles code = deployment.code;
  code["service.toml"] = deployment.service.text;
  DeployedFiles files;
  std::string paths;
  for (const auto& [path, contents] : code) {
    files["code/" + path] = contents;
    paths += " \\\n    " + shell_word(path);
  }
  const char* const access = "ROLLOUT_KUBECTL  the command for the cluster (default: kubectl)";
  files["rollout.sh"] =
      rollout_settings(deployment, workstation, access, image) +
      fmt::format(kRolloutPod, fmt::arg("service", deployment.service.name),
                  fmt::arg("image", nlohmann::json(image).dump()), fmt::arg("code", paths)) +
      kKubernetesFunctions + kRolloutSteps;
  return files;
}

}  // namespace ovid::app
