# shellcheck shell=sh
decode() { printf '%s\n' "$1" | base64 -d; }

# Prints the rest of each line of the credential plan that begins with the words $1.
planned() { printf '%s\n' "$credential_plan" | sed -n "s/^$1 //p"; }

# Lets `ovid` compare the credentials of the release with the installed ones, and gives it the files
# that it asks for. $1 has the first lines of its input. The files stay in this variable, and must
# never be printed. The last round has the files that only a host's service file names.
plan_credentials() {
  credential_input=$1
  for _ in 1 2 3; do
    credential_plan=$(printf '%s\n' "$credential_input" | ask_credentials) || return
    [ -n "$(planned read)" ] || return 0
    for request in $(planned read | tr ' ' :); do
      # shellcheck disable=SC2046 # The words are the side, the box and the encoded paths.
      set -- $(echo "$request" | tr : ' ')
      credential_input=$(printf '%s\n' "$credential_input" && read_credentials "$@") ||
        { echo "The $1 credentials of box $2 cannot be read." >&2 && return 1; }
    done
  done
  return 1
}
