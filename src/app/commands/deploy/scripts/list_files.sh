# shellcheck shell=sh
# Prints files for plan_credentials. It gets their directory, a side, a box and encoded paths.
list_files() (
  directory=$1 label="$2 $3"
  shift 3
  for encoded; do
    path=$(echo "$encoded" | base64 -d) contents=
    case $path in /*) ;; *) path=$directory/$path ;; esac
    [ ! -f "$path" ] || contents=$(base64 -w 0 <"$path") || exit
    echo "$label $encoded $contents"
  done
)
