# Build folders of this checkout, for build, demo, check and test/fuzz/run, which set `repo` to its
# real path first. Sourced, not run.
# shellcheck shell=dash disable=SC2154

exec 3>&2

# Meson compiles through ccache where that is installed. With this, all checkouts share its objects.
export CCACHE_BASEDIR="$repo"

# tell <text>: a line for people, also if the output of Meson and ninja is redirected.
tell() {
    printf '%s\n' "${0##*/}: $1" >&3
}

# recorded <folder> <source | build>: where that was when Meson set the folder up. Python reads what
# Meson has written for machines; the path of a checkout may hold any character.
recorded() {
    python3 -c 'import json, sys
print(json.load(open(sys.argv[1]))["directories"][sys.argv[2]])' \
        "$1/meson-info/meson-info.json" "$2" 2>/dev/null
}

# is_ours <folder>: whether Meson has set it up at this place for this checkout; if not, sets
# `source`. Usually a look at the text of the file is enough; otherwise Python reads it.
is_ours() {
    at=$(readlink -f -- "$1") text=$(cat "$1/meson-info/meson-info.json" 2>/dev/null)
    case $text in *\"source\":\ \""$repo"\"*\"build\":\ \""$at"\"*) return 0 ;; esac
    source=$(recorded "$1" source)
    [ "$source" -ef "$repo" ] && source=$(recorded "$1" build) && [ "$source" -ef "$1" ]
}

# in_conda_environment: whether the compiler is that of an active environment, such as the one of
# environment.yml. An environment without a compiler leaves the build to the system's packages.
in_conda_environment() {
    [ -n "${CONDA_PREFIX-}" ] && [ "$(command -v c++)" = "$CONDA_PREFIX/bin/c++" ]
}

# had_other_compiler <folder>: whether it was set up with another c++ than the one in PATH now.
had_other_compiler() {
    { read -r compiler; } 2>/dev/null <"$1/meson-private/compiler.txt" &&
        [ "$compiler" != "$(command -v c++)" ]
}

# had_old_compiler <folder>: whether it was set up with a compiler that meson.build refuses. Meson
# would remember that version, also once the command has become a newer one.
had_old_compiler() {
    text=$(cat "$1/meson-info/intro-compilers.json" 2>/dev/null)
    version=${text#*\"version\": \"}
    case $text in
    *'"id": "gcc"'*) [ "${version%%.*}" -lt 16 ] ;;
    *'"id": "clang"'*) [ "${version%%.*}" -lt 22 ] ;;
    *) return 1 ;;
    esac
}

# check_compiler: false, with a message, if build/ has to be set up and meson.build would refuse the
# compiler. This needs none of the packages.
check_compiler() {
    if [ -f "$repo/build/build.ninja" ] && ! reason_to_renew "$repo/build"; then return 0; fi
    # shellcheck disable=SC2086 # CXX may have arguments
    printf '#if __GNUC__ < 16 && __clang_major__ < 22\n#error\n#endif\n' |
        ${CXX:-c++} -E -x c++ - >/dev/null 2>&1 && return
    # shellcheck disable=SC2086
    found=$(${CXX:-c++} -dumpversion 2>/dev/null) && found="version $found" || found=missing
    tell "Ovid needs GCC 16 or Clang 22, or later, but ${CXX:-c++} is $found. Set CXX to such a compiler, or use the environment of environment.yml, which has one; see docs/start/install.md"
    return 1
}

# reason_to_renew <folder>: sets `reason` and is true if Meson or ninja would fail in this folder or
# build another checkout.
reason_to_renew() {
    reason=
    if [ -h "$1" ] && [ ! -d "$1" ]; then
        reason="is a dangling symlink"
    elif [ -f "$1/meson-info/meson-info.json" ] && ! is_ours "$1"; then
        reason="was set up elsewhere (${source:-location unknown})"
    elif had_old_compiler "$1"; then
        reason="was set up with a compiler that is too old"
    elif in_conda_environment && had_other_compiler "$1"; then
        reason="was set up outside the environment $CONDA_PREFIX"
    elif [ -e "$1/meson-private" ] || [ -e "$1/build.ninja" ]; then
        for file in build.ninja meson-info/meson-info.json meson-private/coredata.dat; do
            [ -f "$1/$file" ] || reason="is only partly configured"
        done
    fi
    [ -n "$reason" ]
}

# given <folder>: the options that it was set up with, one `-D<name>=<value>` in each line.
given() {
    sed -n '/^\[options\]/,/^\[properties\]/s/^\([^ =]*\) = /-D\1=/p' \
        "$1/meson-private/cmd_line.txt" 2>/dev/null
}

# clear_out <folder>: removes everything in it except the findings of fuzzers. A link to a folder
# that was not set up for this checkout is removed itself: another checkout may build there.
clear_out() {
    if [ -h "$1" ] && ! belongs_here "$1"; then
        tell "$1 was a link to $(readlink -- "$1"), which is left alone; replacing the link with a directory"
        rm -f -- "$1"
    elif [ -d "$1" ]; then
        find "$1/" -mindepth 1 -maxdepth 1 ! -name findings -exec rm -rf {} +
    fi
}

# belongs_here <folder>: whether Meson has set it up for this checkout, or had begun to.
belongs_here() {
    source=$(recorded "$1" source) ||
        source=$(sed -n '/^Source dir: /{s///p;q;}' "$1/meson-logs/meson-log.txt" 2>/dev/null)
    [ -n "$source" ] && [ "$source" -ef "$repo" ]
}

# renew <folder> [<option of meson setup>...]: sets it up again, with its former options if they
# still exist.
renew() (
    folder=$1 options=$(given "$1")
    shift
    command -v meson >/dev/null || { tell "meson is missing; see packages.txt" && exit 1; }
    if [ -d "$folder" ] && [ ! -O "$folder" ] && { [ ! -h "$folder" ] || belongs_here "$folder"; }; then
        tell "$repo/$folder $reason, but belongs to user $(stat -Lc %U "$folder"); run this as that user, or remove it"
        exit 1
    fi
    tell "$folder/ $reason; reconfiguring it"
    clear_out "$folder" || { tell "$folder/ cannot be cleared; remove it" && exit 1; }
    set -f
    IFS='
'
    # shellcheck disable=SC2086 # an option a line
    meson setup "$folder" $options "$@" 3>&- 9>&- && exit
    [ -n "$options" ] && clear_out "$folder" && meson setup "$folder" "$@" 3>&- 9>&-
)

# installed <search path>: a checksum of the names of the headers, libraries, pkg-config modules and
# programs that Meson can find.
installed() (
    set -f
    IFS=:
    # shellcheck disable=SC2086 # lists of directories
    {
        find -H /usr/include /usr/local/include ${CPATH-} ${CPLUS_INCLUDE_PATH-} -maxdepth 3
        find -H /usr/lib /usr/lib64 /usr/local/lib /usr/local/lib64 /usr/share/pkgconfig \
            /usr/local/share/pkgconfig ${LIBRARY_PATH-} ${PKG_CONFIG_PATH-} -maxdepth 3 \
            \( -name '*.pc' -o -name 'lib*.so' -o -name 'lib*.a' \)
        find -H $1 -maxdepth 1 ! -type d -perm /111
        for directory in $1; do find -H "$directory/../conda-meta" -name '*.json'; done
    } 2>/dev/null | LC_ALL=C sort | cksum
)

# note_installed <folder>: records what Meson has probed, or is about to. Later runs search the
# same PATH, so that activating a virtual environment does not count as an installation.
note_installed() {
    printf '%s\n' "$PATH" "$(installed "$PATH")" >"$1/meson-private/installed.txt"
    [ -f "$1/meson-private/compiler.txt" ] ||
        printf '%s\n' "$(command -v c++)" >"$1/meson-private/compiler.txt"
}

# forget_probes <folder>: Meson never looks again for what it did not find. If anything was
# installed or removed since, this makes the next ninja repeat all probes. Objects are kept.
forget_probes() {
    if { read -r search && read -r sum; } 2>/dev/null <"$1/meson-private/installed.txt"; then
        [ "$sum" != "$(installed "$search")" ] || return 0
    fi
    # If Meson cannot read the folder, ninja fails next, and the folder is renewed.
    meson configure --clearcache "$1" >/dev/null 3>&- 9>&- || return 0
    # Older versions of Meson, such as Debian 12's, keep the compiler checks despite --clearcache.
    meson runpython -c 'import sys
from mesonbuild import coredata
data = coredata.load(sys.argv[-1])
data.compiler_check_cache.clear()
coredata.save(data, sys.argv[-1])' "$1" >/dev/null 2>&1 3>&- 9>&-
    note_installed "$1"
}

# set_up <folder> [<option of meson setup>...]: sets it up with these options if that was not done.
set_up() {
    if reason_to_renew "$1"; then
        renew "$@" && note_installed "$1"
    elif [ ! -f "$1/build.ninja" ]; then
        meson setup "$@" 3>&- 9>&- && note_installed "$1"
    else
        forget_probes "$1" && reconfigure "$@"
    fi
}

# reconfigure <folder> [<option of meson setup>...]: sets the options that it does not have.
reconfigure() (
    folder=$1 options=$(given "$1")
    shift
    for option; do
        shift
        case "
$options
" in *"
$option
"*) ;; *) set -- "$@" "$option" ;; esac
    done
    [ $# -eq 0 ] || meson configure "$folder" "$@" 3>&- 9>&-
)

# outdated <folder>: sets `reason` and is true if a build has failed because of what it was set up
# with: a compiler or Meson that is gone or another, a library that was moved, a file cut short.
outdated() {
    reason=
    for program in $(programs_of "$1/build.ninja"); do
        [ -e "$program" ] || command -v "$program" >/dev/null ||
            reason="was set up with $program, which no longer exists"
    done
    had=$(sed -n 's/.*"meson_version": {"full": "\([^"]*\)".*/\1/p' "$1/meson-info/meson-info.json")
    has=$(meson --version 3>&- 9>&-)
    [ "${had:-$has}" = "$has" ] || reason="was set up by Meson $had, this is ${has:-missing}"
    [ -n "$reason" ] || ninja -C "$1" -n >/dev/null 2>&1 3>&- 9>&- ||
        reason="refers to missing files"
    [ -n "$reason" ]
}

# programs_of <build.ninja>: compilers and Meson, as its rules call them.
programs_of() {
    sed -n -e 's/^ command = \(.*\) --internal regenerate .*/\1/p' \
        -e '/^rule .*_COMPILER$/,/^ command/s/^ command = \([^$]*\) \$.*/\1/p' "$1" |
        tr ' ' '\n' | sort -u | sed '/^-/d'
}

# is_writable <folder>: whether this user can build in it, or create it. If not, sets `denied` to the
# path that cannot be written.
is_writable() {
    denied=$repo
    [ -d "$1" ] || { [ -w "$repo" ]; return; }
    for denied in "$repo/$1" "$repo/$1/meson-private" "$repo/$1/.ninja_log" "$repo/$1/.ninja_deps"; do
        [ -w "$denied" ] || [ ! -e "$denied" ] || return 1
    done
}

# is_current <folder> [<target>...]: whether the targets are up to date and their program can be
# run. Writes nothing. A dry run of ninja prints NINJA_STATUS before each step that it would take.
is_current() {
    case ${2-} in ovid-labs) program=$2 ;; *) program=ovid ;; esac
    [ -x "$1/$program" ] && is_ours "$1" &&
        steps=$(NINJA_STATUS='<step>' ninja -n -C "$@" 2>/dev/null 3>&- 9>&-) || return 1
    case $steps in *'<step>'*) return 1 ;; esac
}

# build_folder <folder> [<option of meson setup>...] [-- <target>...]: sets the folder up if need
# be, and builds what is not up to date: everything, or the targets. One build of this checkout at a
# time: the lock is the folder python, so that nothing has to be created.
build_folder() (
    folder=$1 options='' && shift
    while [ $# -gt 0 ]; do
        [ "$1" != -- ] || { shift && break; }
        options="$options $1" && shift
    done
    cd "$repo" && exec 9<"$repo/python" && flock 9 || exit 1
    [ -d "$folder" ] || [ -h "$folder" ] || [ ! -e "$folder" ] ||
        { tell "$repo/$folder is in the way: it is not a directory" && exit 1; }
    if ! is_writable "$folder"; then
        [ -z "$options" ] && is_current "$folder" "$@" && exit
        tell "$folder/ is missing, unreadable or out of date, and you cannot write to $denied; run ./demo as user $(stat -Lc %U "$denied"), or in a clone of your own"
        exit 1
    fi
    # shellcheck disable=SC2086 # options have no blanks
    set_up "$folder" $options || exit 1
    ninja -C "$folder" "$@" 3>&- 9>&- && exit
    outdated "$folder" || exit 1
    # shellcheck disable=SC2086
    renew "$folder" $options && note_installed "$folder" && ninja -C "$folder" "$@" 3>&- 9>&-
)
