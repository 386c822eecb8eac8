#!/bin/sh
# Installs box @BOX@ of @NAME@ and starts it, unless it is running. Needs root and the package ovid.
set -eu
cd -- "$(dirname -- "$0")/etc"
unit=ovid@@NAME@-@BOX@.service
etc=/etc/ovid/@NAME@-@BOX@
releases=$etc/@RELEASES@
current=$releases/@CURRENT@
staged=$releases/.dependencies.ovid-new
setup=@SETUP@
# These are the two parts of setup. The first depends only on its inputs and interpreters.
setup_install=@INSTALL@
setup_rest=@REST@
interpreters=@INTERPRETERS@
secrets='@SECRETS@'

# These run their arguments, followed by the paths of the files.
settings() { "$@" @SETTINGS@; }
code() { "$@" @CODE@; }
executables() { "$@" @EXECUTABLES@; }
inputs() { "$@" @INPUTS@; }
outputs() { "$@" @OUTPUTS@; }

say() { printf '%s\n' "$*" >&2; }
fail() { say "install.sh: $*" && exit 1; }
list() { [ $# -eq 0 ] || printf '%s\0' "$@"; }
make_parents() { (umask 027 && setpriv --regid ovid --keep-groups mkdir -p -- "${1%/*}"); }

# A process holds a shared lock on the release that it runs.
is_in_use() { ! flock -n "$1" true; }
# shellcheck disable=SC2016
remove() { flock -n "$1" sh -c 'rm -f "$1/.ovid-installed" && rm -rf "$1"' sh "$1"; }

# The command can neither read secrets.env nor inherit a secret.
run_unprivileged() (
    cd "$1" && home=$(mktemp -d) || exit
    trap 'rm -rf "$home"' EXIT
    chown ovid:ovid "$home" || exit
    setpriv --reuid ovid --regid ovid --clear-groups --no-new-privs env -i HOME="$home" \
        LANG=C.UTF-8 PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
        ${http_proxy+"http_proxy=$http_proxy"} ${https_proxy+"https_proxy=$https_proxy"} \
        ${no_proxy+"no_proxy=$no_proxy"} sh -ec "$2" </dev/null 9<&-
)

seal_release() {
    chown -R root:ovid "$release"
    chmod -R u=rwX,g=rX,o=,ug-s "$release"
}

run_setup() {
    chown -R ovid:ovid "$release"
    run_unprivileged "$release" "$1" || fail "setup has failed, so nothing was installed"
}

dependencies_hash() {
    {
        list "$setup_install"
        inputs list | xargs -0r sha256sum
        grep -sE '^(ID|VERSION_ID)=' /etc/os-release || true
        for each in $interpreters; do
            run_unprivileged / "realpath \"\$(command -v $each)\"; $each --version" 2>/dev/null ||
                true
        done
    } | sha256sum | cut -c -16
}

find_outputs() { for pattern; do find . -path "$pattern" -prune -print0; done; }

# Releases share files through hard links, unless further commands of setup may change them.
copy_outputs() (
    [ -z "$setup_rest" ] && method=--link || method=--reflink=auto
    cd "$1"
    outputs find_outputs | xargs -0r cp -a "$method" --parents -t "$2"
)

# Scripts such as .venv/bin/pip contain the path of the release $1, which has installed them. The
# new path has the same length, and sed replaces a file instead of writing through its hard link.
relocate_outputs() (
    cd "$release"
    old=${releases##*/}/$1 new=${releases##*/}/${release##*/}
    outputs find_outputs | xargs -0r grep -rlZF --exclude='*.pyc' "$old" |
        LC_ALL=C xargs -0r sed -i "s|$old|$new|g"
)

# Each release keeps the result of setup_install in .ovid-dependencies, so none needs another.
install_dependencies() {
    for each in "$releases"/????????????????; do
        saved=$each/.ovid-dependencies/$dependencies
        if [ -e "$each/.ovid-installed" ] && [ -d "$saved" ]; then
            echo "The dependencies are unchanged, and are reused from release ${each##*/}."
            cp -al "$saved" "$staged"
            (cd "$release" && outputs find_outputs | xargs -0r rm -rf)
            copy_outputs "$staged" "$release"
            relocate_outputs "$(cat "$staged/.ovid-origin")"
            return
        fi
    done
    run_setup "$setup_install"
    seal_release
    mkdir "$staged"
    copy_outputs "$release" "$staged"
    echo "${release##*/}" >"$staged/.ovid-origin"
}

# The release is made under its final name, because setup may record its path.
make_release() {
    [ ! -e "$release" ] || remove "$release" || fail "cannot replace $release"
    unfinished=$release
    install -d -m 750 -g ovid "$releases" "$release"
    # Node.js would otherwise take a package.json beside the service file for that of a release.
    echo '{}' | install -m 640 -g ovid /dev/stdin "$releases/package.json"
    code list | xargs -0r cp --parents --no-preserve=mode -t "$release"
    executables list | (cd "$release" && xargs -0r chmod u+x)
    [ -z "$setup_install" ] || install_dependencies
    [ -z "$setup_rest" ] || run_setup "$setup_rest"
    seal_release
    if [ -n "$setup_install" ]; then
        mkdir "$release/.ovid-dependencies"
        mv -T "$staged" "$release/.ovid-dependencies/$dependencies"
    fi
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
            # Node.js also searches the directories above the release.
            [ "$path" = node_modules ] || ignored="$ignored $path"
        elif [ -n "$(find_modules "$entry")" ] || [ -d "$release/${path%.json}" ]; then
            ignored="$ignored $path"
        else
            make_parents "$release/$path"
            ln -sT "$entry" "$release/$path"
            linked="$linked $path"
        fi
    done
}

. ./credentials.sh
. ./list_files.sh

ask_credentials() {
    ovid status service.toml --rollout credentials 9<&- || case $? in
    2 | 127) say "warning: the credentials are not checked, because that needs Ovid 0.8.0" ;;
    *) return 1 ;;
    esac
}

read_credentials() {
    if [ "$1" = installed ]; then list_files "$etc" "$@"; else list_files . "$@"; fi
}

# Sets $kept to the encoded paths of the files that the host keeps. rollout.sh has already compared
# the credentials, and passes those paths.
check_credentials() {
    [ "${1-}" != --before-restart ] || { shift && kept=$* && return; }
    query=$(printf '%s\n' 'box @BOX@' --can-keep "$@" | sed 's/^--/option /')
    plan_credentials "$query" || fail "the credentials cannot be checked, so nothing was installed"
    planned say
    planned refuse >&2
    [ -z "$(planned refuse)" ] || fail "clients could be locked out, so nothing was installed"
    kept=$(planned 'keep @BOX@')
}

# A file that the host keeps is staged too, so that it gets the mode and the group of the others.
stage() {
    for path; do
        origin=$path
        for each in $kept; do [ "./$(decode "$each")" != "$path" ] || origin=$etc/$path; done
        [ "$origin" = "$path" ] || echo "The host keeps its own ${path#./}."
        make_parents "$etc/$path"
        install -m 640 -g ovid -T "$origin" "$etc/$path.ovid-new"
    done
}

# A tool such as certbot renews files through links. Either all links stay or none does, so that a
# certificate is never renewed without its key.
can_keep_links() {
    for path; do
        [ -L "$etc/$path" ] || continue
        cmp -s "$etc/$path.ovid-new" "$etc/$path" &&
            setpriv --reuid ovid --regid ovid --init-groups test -r "$etc/$path" || return
    done
}

# An unchanged file stays in place, so that a running gateway does not reload it.
commit() {
    can_keep_links "$@" && keeps_links=1 || keeps_links=''
    for path; do
        old=$etc/$path new=$etc/$path.ovid-new
        if [ -L "$old" ] && [ -n "$keeps_links" ]; then
            rm "$new"
        elif cmp -s "$new" "$old" &&
            [ "$(stat -c %f:%u:%g "$new")" = "$(stat -c %f:%u:%g "$old")" ]; then
            rm "$new"
        else
            [ ! -L "$old" ] || say "warning: a file replaces the link $etc/${path#./}"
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
release='' unfinished='' ignored='' linked='' dependencies=''
trap '[ -z "$unfinished" ] || rm -rf "$unfinished" "$staged"' EXIT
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
check_credentials "$@"

if [ -n "$setup$(code printf %s)" ] || [ -d "$releases" ]; then
    packaged=/lib/systemd/system/ovid@.service
    [ ! -e $packaged ] || grep -q secrets.env $packaged ||
        fail "the package ovid on this host is too old to run releases; upgrade it first"
    sums=$(code list | xargs -0r sha256sum)
    [ -z "$setup_install" ] || dependencies=$(dependencies_hash)
    release=$releases/$(executables list "$sums" "$setup$dependencies" | sha256sum | cut -c -16)
    rm -rf "$staged"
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
