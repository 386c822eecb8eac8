#!/bin/sh
# Ends masters, graders and nodes of this checkout.
set -u
here=$(readlink -f -- "$0") && here=${here%/*}
# shellcheck source-path=SCRIPTDIR source=lab/checkout.sh
. "$here/lab/checkout.sh"
one_option "usage: killall.sh [--help | --version]
Terminates this checkout's master.py and grading.py processes (SIGTERM, then SIGKILL after 2 s),
then kills its nodes as stopall does. Never signals its own ancestors or a process that is not known
to belong to this checkout. Reports any candidate that it cannot inspect or kill, and then exits
with status 1." "$@"

# script_of <pid>: the real path of the script that a python process runs; empty if there is none,
# `?/<name>` if it is relative to a working directory that cannot be read.
script_of() {
    argument_lines "$1" | {
        read -r _
        while read -r word; do
            case $word in
            -W | -X | --check-hash-based-pycs) read -r _ ;;
            -[WX-]*) ;;
            -*[cm]* | -) return ;;
            -*) ;;
            /*) readlink -m -- "$word"; return ;;
            *)
                if cwd=$(readlink "/proc/$1/cwd"); then
                    readlink -m -- "$cwd/$word"
                else
                    printf '?/%s\n' "${word##*/}"
                fi
                return
                ;;
            esac
        done
    }
}

ancestors=" $$ "
parent_of $$
while [ "$parent" -gt 0 ]; do
    ancestors="$ancestors$parent "
    parent_of "$parent" || break
done

# is_driver <pid> <name>: whether the process runs this script of this folder. If `mark` is set, the
# process cannot be inspected and will only be reported, so a possible match is enough.
is_driver() {
    case $(script_of "$1" 2>/dev/null) in
    "$here/$2") [ -n "$mark" ] || sees_checkout "$1" "$here/$2" ;;
    "?/$2") [ -n "$mark" ] ;;
    *) return 1 ;;
    esac
}

# drivers: of those in `programs`, `<pid> <started>` of the masters and graders, graders first: they
# start masters; and `? <pid>` of those that may be some.
drivers() {
    for name in grading.py master.py; do
        printf '%s\n' "$programs" | while read -r pid program; do
            says "$pid" "$name" || continue
            first=$program mark=''
            [ -n "$first" ] || { first=$(argument_lines "$pid" | sed -n 1p) && mark='? '; }
            case ${first##*/} in python*) ;; *) continue ;; esac
            case $ancestors in *" $pid "*) continue ;; esac
            is_driver "$pid" "$name" || continue
            stat_of "$pid" && [ "$state" != Z ] && echo "$mark$pid $started"
        done
    done
}

look
found=$(drivers) ended=0
list=$(printf '%s\n' "$found" | sed '/^?/d')
name_unseen "may be a master or grader of this checkout" "$found"
signal_all TERM "$list"
if ! await_end "$list" 200; then
    signal_all KILL "$left"
    await_end "$left" 100 || complain "still running: $left"
fi
drivers_ended=$ended
end_nodes && exit "$drivers_ended"
