#!/bin/sh
# Installs box @BOX@ of @NAME@ and starts it, unless it is running. Needs root and the package ovid.
set -eu
cd -- "$(dirname -- "$0")/etc"
unit=ovid@@NAME@-@BOX@.service
etc=/etc/ovid/@NAME@-@BOX@
releases=$etc/@RELEASES@
current=$releases/@CURRENT@
setup=@SETUP@
secrets='@SECRETS@'

# These run their arguments, followed by the paths of the files.
settings() { "$@" @SETTINGS@; }
code() { "$@" @CODE@; }
executables() { "$@" @EXECUTABLES@; }

say() { printf '%s\n' "$*" >&2; }
fail() { say "install.sh: $*" && exit 1; }
list() { [ $# -eq 0 ] || printf '%s\0' "$@"; }
make_parents() { (umask 027 && setpriv --regid ovid --keep-groups mkdir -p -- "${1%/*}"); }

# A process holds a shared lock on the release that it runs.
is_in_use() { ! flock -n "$1" true; }
# shellcheck disable=SC2016
remove() { flock -n "$1" sh -c 'rm -f "$1/.ovid-installed" && rm -rf "$1"' sh "$1"; }

# The command can neither read secrets.env nor inherit a secret.
run_setup() (
    cd "$release" && home=$(mktemp -d) || exit
    trap 'rm -rf "$home"' EXIT
    chown -R ovid:ovid . "$home" || exit
    setpriv --reuid ovid --regid ovid --clear-groups --no-new-privs env -i HOME="$home" \
        LANG=C.UTF-8 PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
        ${http_proxy+"http_proxy=$http_proxy"} ${https_proxy+"https_proxy=$https_proxy"} \
        ${no_proxy+"no_proxy=$no_proxy"} sh -ec "$setup" </dev/null 9<&-
)

# The release is made under its final name, because a virtual environment cannot be moved.
make_release() {
    [ ! -e "$release" ] || remove "$release" || fail "cannot replace $release"
    unfinished=$release
    install -d -m 750 -g ovid "$releases" "$release"
    # Node.js would otherwise take a package.json beside the service file for that of a release.
    echo '{}' | install -m 640 -g ovid /dev/stdin "$releases/package.json"
    code list | xargs -0r cp --parents --no-preserve=mode -t "$release"
    executables list | (cd "$release" && xargs -0r chmod u+x)
    [ -z "$setup" ] || run_setup || fail "setup has failed, so nothing was installed"
    chown -R root:ovid "$release"
    chmod -R u=rwX,g=rX,o=,ug-s "$release"
    sync -f "$release"
    install -m 640 -g ovid /dev/null "$release/.ovid-installed"
    unfinished=
}

# Succeeds if one of the further arguments is the path $1, or lies below it.
covers() {
    wanted=./$1
    shift
    for each; do case $each in "$wanted" | "$wanted"/*) return 0 ;; esac; done
    return 1
}

find_modules() {
    find "$1" -name node_modules -prune -o -type f ! -perm -100 \( -name '*.py' -o -name '*.pyc' \
        -o -name '*.js' -o -name '*.[cm]js' -o -name package.json \) -print -quit
}

# Links the operator's files in a directory beside the service file into the release. Modules stay
# out, because an earlier release may have left them there.
link_host_files() {
    for entry in "$1"/* "$1"/.[!.]*; do
        path=${entry#"$etc"/}
        case $path in
        environment | secrets.env* | .secrets.env* | "${releases##*/}" | *.keys) continue ;;
        *.ovid-new | __pycache__ | */__pycache__) continue ;;
        esac
        if [ ! -e "$entry" ] || [ -e "$entry/pyvenv.cfg" ] || [ -L "$release/$path" ]; then
            continue
        elif [ -d "$entry" ] && [ ! -L "$entry" ] && [ "${path##*/}" != node_modules ] &&
            { [ -d "$release/$path" ] || settings covers "$path" ||
                [ -n "$(find_modules "$entry")" ]; }; then
            [ -f "$release/$path" ] || link_host_files "$entry"
        elif settings covers "$path"; then
            continue
        elif [ -e "$release/$path" ]; then
            ignored="$ignored $path"
        elif [ -n "$(find_modules "$entry")" ] || [ -d "$release/${path%.json}" ]; then
            ignored="$ignored $path"
        else
            make_parents "$release/$path"
            ln -sT "$entry" "$release/$path"
            linked="$linked $path"
        fi
    done
}

stage() {
    for path; do
        make_parents "$etc/$path"
        install -m 640 -g ovid -T "$path" "$etc/$path.ovid-new"
    done
}

# An unchanged file stays in place, so that a running gateway does not reload it.
commit() {
    for path; do
        old=$etc/$path new=$etc/$path.ovid-new
        if cmp -s "$new" "$old" &&
            [ "$(stat -c %f:%u:%g "$new")" = "$(stat -c %f:%u:%g "$old")" ]; then
            rm "$new"
        else
            mv -fT "$new" "$old"
        fi
    done
}

# Keeps the three latest releases, and all that are in use.
prune() {
    # shellcheck disable=SC2012 # The names are hexadecimal.
    latest=$(ls -t "$releases"/*/.ovid-installed | sed "\|^$current/|d" | head -n 3)
    for each in "$releases"/????????????????; do
        case "$latest $release/" in *"$each/"*) ;; *) remove "$each" || true ;; esac
    done
}

. ./sets_secret.sh

umask 022
release='' unfinished='' ignored='' linked=''
trap '[ -z "$unfinished" ] || rm -rf "$unfinished"' EXIT
trap 'exit 1' HUP INT TERM
{ settings list && code list; } | xargs -0 ls -Ld >/dev/null || fail "this copy is incomplete"
others=$({ list ./environment && settings list && code list; } | LC_ALL=C sort -z |
    { find . ! -type d -print0 | LC_ALL=C sort -z | LC_ALL=C comm -z23 - /dev/fd/3; } 3<&0 |
    tr '\0' ' ')
[ -z "$others" ] || say "These files are not part of this release, and are not installed: $others"
install -d -m 755 /etc/ovid
install -d -m 750 -g ovid "$etc"
exec 9<"$etc"
flock -n 9 || fail "another install.sh is running for $etc"

if [ -n "$setup$(code printf %s)" ] || [ -d "$releases" ]; then
    packaged=/lib/systemd/system/ovid@.service
    [ ! -e $packaged ] || grep -q secrets.env $packaged ||
        fail "the package ovid on this host is too old to run releases; upgrade it first"
    sums=$(code list | xargs -0r sha256sum)
    release=$releases/$(executables list "$sums" "$setup" | sha256sum | cut -c -16)
    [ -e "$release/.ovid-installed" ] || make_release
    link_host_files "$etc"
    [ -z "$linked" ] || say "The release has links to these files of $etc:$linked"
    [ -z "$ignored" ] || say "The release does not use these files of $etc:$ignored"
fi

settings stage
install -m 600 environment "$etc/environment.ovid-new"
if [ -e "$etc/environment" ] &&
    grep -avxFf environment "$etc/environment" >>"$etc/environment.ovid-new"; then
    say "The lines that were added to $etc/environment are kept. Secrets belong in secrets.env."
fi
@DROP_INS@
sync -f "$etc"
trap '' HUP INT TERM
settings commit
if [ -n "$release" ]; then
    touch "$release/.ovid-installed"
    ln -sfT "${release##*/}" "$current.ovid-new"
    mv -fT "$current.ovid-new" "$current"
fi
commit environment
sync -f "$etc"
trap 'exit 1' HUP INT TERM
[ -z "$release" ] || { echo "The current release is $release." && prune; }
exec 9<&-

for name in $secrets; do
    sets_secret "$etc" "$name" ||
        say "warning: $etc/secrets.env does not set $name, without which the box cannot start"
done
[ ! -e "$etc/secrets.env" ] || [ -z "$(find -L "$etc/secrets.env" -perm /077)" ] ||
    say "warning: $etc/secrets.env should have mode 600"
# rollout.sh passes this option, because it restarts the box next.
if [ "${1-}" != --before-restart ] && systemctl is-active --quiet "$unit"; then
    if [ -n "$release" ] && ! is_in_use "$release"; then
        echo "The box keeps its previous code until you run: systemctl restart $unit"
    else
        echo "The box is running, and was not restarted."
    fi
fi
systemctl enable --now "$unit"
