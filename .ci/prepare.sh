# Packages, for demo and check, which set `here` to <repository>/python and source
# python/lab/checkout.sh (it sets `repo`) and build_folder.sh first. Sourced, not run.
# shellcheck shell=dash disable=SC2154

# packages <section>...: `<package> <what it provides>` for all of these sections of packages.txt.
packages() {
    awk -v wanted=" $* " '
        /^# \[/ { here = index(wanted, " " substr($2, 2, length($2) - 2) " ") }
        /^[^#]/ && here { sub(/#/, ""); print $1, $2 }' "$repo/packages.txt" </dev/null
}

# has_package <package>: whether dpkg knows it as installed.
has_package() {
    state=$(dpkg-query -W -f='${db:Status-Status}' "$1" 2>/dev/null) && [ "$state" = installed ]
}

# is_there <command | module.pc>
is_there() {
    case $1 in
    '') return 1 ;;
    *.pc) pkg-config --exists "${1%.pc}" 2>/dev/null ;;
    *) command -v "$1" >/dev/null ;;
    esac
}

# missing_packages <section>...: those of them that are not installed, nor is what they provide.
missing_packages() {
    packages "$@" | while read -r package provides; do
        is_there "$provides" || has_package "$package" || echo "$package"
    done
}

# can_be_had <package>...: those that apt knows; all while it knows nothing at all.
can_be_had() {
    if ! apt-cache policy 2>/dev/null | grep -q '://'; then
        echo "$@"
        return
    fi
    # Without its binary cache, as in container images, each call of apt-cache takes a second.
    [ $# -eq 0 ] || LC_ALL=C apt-cache policy "$@" |
        awk '/^[^ ]/ { name = $1; sub(/:$/, "", name) } /^ +Candidate: [^(]/ { print name }'
}

# install_packages <section>...: asks for what is missing of these sections, as root or through
# sudo; touches nothing else. False if something is still missing, except from [features],
# [optional] and [extended]: that is named. No package has the compiler, so that is checked first.
install_packages() {
    check_compiler || return 1
    if in_conda_environment; then
        echo "Packages: using those of the environment $CONDA_PREFIX."
        return 0
    fi
    if ! command -v dpkg-query >/dev/null || ! command -v apt-get >/dev/null; then
        echo "Packages: this is not Debian; use environment.yml (docs/start/install.md), or install" \
            "the equivalents of packages.txt."
        return 0
    fi
    needed='' optional=''
    for section; do
        case $section in
        features | optional | extended) optional="$optional $(missing_packages "$section")" ;;
        *) needed="$needed $(missing_packages "$section")" ;;
        esac
    done
    # shellcheck disable=SC2086,SC2116 # package names have no blanks, lines become words
    needed=$(echo $needed) optional=$(echo $optional)
    # shellcheck disable=SC2086
    if [ -z "$needed$(can_be_had $optional)" ] || install_missing; then
        [ -z "$needed$optional" ] && echo "Packages: all installed." && return
    elif [ -n "$needed" ]; then
        return 1
    fi
    [ -z "$optional" ] || optional=$(missing_packages "$@")
    # shellcheck disable=SC2086,SC2116
    [ -z "$optional" ] || echo "Packages: continuing without" $optional "(optional)."
}

# install_npm_packages: installs those of .ci/package-lock.json into build-tools/npm, unless they
# are there. npm refuses a Node.js before 26.
install_npm_packages() (
    lock=$(cksum <"$repo/.ci/package-lock.json")
    command -v npm >/dev/null && mkdir -p "$repo/build-tools/npm" && cd "$repo/build-tools/npm" ||
        exit 1
    [ "$lock" != "$(cat node_modules/.lock-checksum 2>/dev/null)" ] || exit 0
    cp "$repo/.ci/package.json" "$repo/.ci/package-lock.json" . &&
        npm ci --engine-strict --ignore-scripts --no-audit --no-fund --loglevel=error </dev/null &&
        echo "$lock" >node_modules/.lock-checksum
)

# unpack <package> <command>: provides the command in build-tools/usr, unless it is in PATH.
unpack() {
    if command -v "$2" >/dev/null || ! command -v dpkg-deb >/dev/null; then return; fi
    (
        mkdir -p "$repo/build-tools" && cd "$repo/build-tools" || exit 1
        apt-get download "$1" || { apt-get update && apt-get download "$1"; }
        dpkg-deb --extract "$1"_*.deb .
    ) </dev/null >/dev/null 2>&1 || echo "$2 is unavailable; the tests that need it will be skipped."
}

# install_for_stages: installs all that the stages of ./check need.
install_for_stages() {
    install_packages build features test optional package extended lint || return 1
    install_npm_packages || echo "Packages: npm has not installed the tools for JavaScript."
    # Installing these packages would start a daemon.
    unpack nginx nginx
    unpack prometheus promtool
    unpack prometheus-redis-exporter prometheus-redis-exporter
}

# build_with_clang <arguments of build_folder>: prefers clang, which has other warnings than g++,
# and compiles with sanitizers in half the time.
build_with_clang() {
    launcher=
    if command -v clang++-22 >/dev/null && has_package libclang-rt-22-dev; then
        ! command -v ccache >/dev/null || launcher='ccache '
        export CC="${launcher}clang-22" CXX="${launcher}clang++-22"
    fi
    build_folder "$@"
}

# install_missing: installs `needed` and what can be had of `optional`; for the latter alone nobody
# is asked for a password.
install_missing() {
    as_root=
    if [ "$(id -u)" -ne 0 ]; then
        as_root=sudo
        if ! command -v sudo >/dev/null; then
            [ -n "$needed" ] || return 1
            echo "Packages are missing, and sudo is not available. As root, run:" >&2
            echo "  apt-get update && apt-get install --no-install-recommends $needed" >&2
            return 1
        fi
        if [ -z "$needed" ]; then
            as_root='sudo -n'
            sudo -n true 2>/dev/null || return 1
        fi
    fi
    # shellcheck disable=SC2086
    echo "Packages: installing" $needed $(can_be_had $optional) "(this may take a few minutes)"
    log=$(mktemp) || return 1
    # What is optional is left out at last: it must not be in the way of what is needed.
    if install_once "$optional" || { sleep 3 && install_once "$optional"; } ||
        { [ -n "$needed" ] && [ -n "$optional" ] && install_once ''; }; then
        rm -f "$log"
        return 0
    fi
    echo "Packages could not be installed in two attempts. Last output of apt-get:" >&2
    tail -n 20 "$log" >&2
    rm -f "$log"
    return 1
}

# install_once <optional packages>: those and `needed`; what apt-get says goes to `log`. What it
# knows may be outdated or nothing at all, so that it is updated first; whether a failed update
# matters shows at the installation.
install_once() {
    get="$as_root env DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=120"
    {
        $get update
        # shellcheck disable=SC2046,SC2086
        $get install -y --no-install-recommends $needed $(can_be_had $1)
    } </dev/null >"$log" 2>&1
}
