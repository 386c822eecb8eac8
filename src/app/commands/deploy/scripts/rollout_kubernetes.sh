#!/bin/sh
# Rolls out this release of @SERVICE@, one box at a time. `ovid deploy` has written this script.
set -eu

. ./rollout_settings.sh
pod=@SERVICE@-rollout-$$
credential_options=''

# This pod runs the operator commands, with the image and the code of the release.
operator_pod() {
  printf 'metadata: {name: "%s", labels: {app.kubernetes.io/name: ovid-rollout}}\n' "$pod"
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
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: ovid
      image: @IMAGE@
      imagePullPolicy: IfNotPresent
      command: [sleep, "86400"]
      workingDir: /tmp
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: tmp, mountPath: /tmp}
  volumes:
    - {name: tmp, emptyDir: {}}
END
}

pack_code() {
  tar -C "$here/code" -cf - --@CODE@
}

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

# An image with Ovid 0.7.0 or earlier cannot compare credentials, so the workstation then does.
ask_credentials() {
  input=$(cat)
  printf '%s\n' "$input" |
    kube exec -i "$pod" -- ovid status "$file" --rollout credentials 2>/dev/null ||
    printf '%s\n' "$input" | run_ovid status "$here/service.toml" --rollout credentials 9>&-
}

# Prints the file $2 of box $1 as the cluster has it, in base64.
installed_file() {
  if [ "$2" = service.toml ]; then
    text=$(kube get configmap "$service" --ignore-not-found -o 'jsonpath={.data.service\.toml}') &&
      printf %s "$text" | base64 -w 0
  else
    # If a template fails, kubectl prints the whole Secret. No key has any other character.
    case $2 in *[!A-Za-z0-9._-]*) return 0 ;; esac
    kube get secret "$service-$1" --ignore-not-found \
      -o "jsonpath={.data.$(printf %s "$2" | sed 's/\./\\./g')}"
  fi
}

# Prints the file $2 of box $1 as secrets.yaml has it: a quoted string, or base64.
shipped_file() {
  awk -v secret="\"$service-$1\"" -v key="\"$2\":" '
    /^[a-z]/ { field = $1 }
    $1 == "name:" { name = $2 }
    name == secret && $1 == key { sub(/^[^:]*: /, ""); if (field == "data:") gsub(/"/, ""); print }
  ' "$work/secrets.yaml"
}

read_credentials() {
  side=$1 box=$2
  shift 2
  for encoded; do
    contents=$("${side}_file" "$box" "$(decode "$encoded")") || return
    printf '%s\n' "$side $box $encoded $contents"
  done
}

# The manifests are those of all boxes. A pod keeps its code until it is deleted.
has_manifests=''
install_box() {
  [ -n "$has_manifests" ] || kube @APPLY@ -f "$work/secrets.yaml" -f "$work/service.yaml" || return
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

. ./rollout_steps.sh
