"""A workstation and three hosts in namespaces, which have this build in place of the package.
ssh, scp, sudo, apt-get, systemctl and journalctl are stand-ins. There is no PyPI, but pip finds the
wheels in the directory `wheels`. Nothing outlives the object, or is visible outside."""
import contextlib
import os
import pathlib
import shlex
import subprocess
import tempfile

from guide import BOXES, BUILD
from support import OVID, ROOT, skip
from support.cluster import OPERATOR
from support.hosts import ETC, RoutedHosts, require_hosts

PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin"
SSH = """while [[ $1 = -* ]]; do [[ $1 = -[FJilop] ]] && shift; shift; done
host=${1#*@}; shift
command -v "on-$host" >/dev/null || { echo "ssh: cannot connect to $host" >&2; exit 255; }
exec "on-$host" "${*:-bash}\""""
SCP = """while [[ $1 = -* ]]; do shift; done
to=${!#}; set -o pipefail
for each in "${@:1:$#-1}"; do
  tar -C "$(dirname "$each")" -c "$(basename "$each")" |
    ssh "${to%%:*}" "cd ${to#*:} && tar -x" || exit
done"""
JOURNALCTL = """lines=+1
while [ $# -gt 0 ]; do case $1 in -n) lines=$2 ;; -u) unit=${2%.service} ;; esac; shift; done
tail -n "$lines" "/run/units/$unit.service/log\""""
# The arguments are the machine's own directory, and those that it changes only for itself.
BOOT = """own=$1; shift
mount -t tmpfs -o mode=755 tmpfs "$own"
for each; do
  mkdir -p "$own/upper$each" "$own/work$each"
  mount -t overlay -o "lowerdir=$each,upperdir=$own/upper$each,workdir=$own/work$each" own "$each"
  chmod o+x "$each"
done
for each in /run /var/lib; do mount -t tmpfs -o mode=755 tmpfs $each; done
mkdir -m 700 "$own/home"
mkdir -m 1777 "$own/tmp"
echo up
exec env --ignore-signal=CHLD cat"""


def require_machines():
    require_hosts()
    if os.geteuid() != 0 or "overlay" not in pathlib.Path("/proc/filesystems").read_text():
        skip("the hosts need root and overlayfs")


def script(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/bash\n{text}\n")
    path.chmod(0o755)


class Machines(contextlib.ExitStack):
    """The operator logs in as root. `programs` are further scripts for all machines, by name."""

    def __init__(self, programs=()):
        super().__init__()
        self.network = self.enter_context(contextlib.closing(RoutedHosts([OPERATOR, *BOXES])))
        self.directory = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.directory.chmod(0o755)
        self.home, self.wheels = self.directory / "home", self.directory / "wheels"
        self.home.mkdir()
        self.wheels.mkdir()
        (self.home / "ovid_stand-in.deb").touch()
        for name, text in {"ssh": SSH, "scp": SCP, "journalctl": JOURNALCTL, "sudo": 'exec "$@"',
                           "apt-get": ":", **dict(programs)}.items():
            script(self.directory / "bin" / name, text)
        self.prefixes = {}
        for number, name in reversed(list(enumerate(self.network.names))):
            self.boot(number, name)

    def boot(self, number, name):
        own = self.directory / name
        own.mkdir()
        # The user of the boxes must be able to reach the build.
        closed = {each for path in (ROOT, BUILD) for each in (path, *path.parents)
                  if not each.stat().st_mode & 0o001}
        # A host has its own processes, which end with it. The workstation must see them all.
        processes = [] if name == OPERATOR else ["--pid", "--fork", "--kill-child", "--mount-proc"]
        with self.network.machines[number].entered():
            init = self.enter_context(subprocess.Popen(
                ["unshare", "--mount", *processes, "sh", "-ec", BOOT, "sh", own, "/etc", "/usr",
                 *sorted(closed)], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                start_new_session=True))
        assert init.stdout.readline() == b"up\n", f"{name} cannot boot"
        spaces = f"/proc/{init.pid}/ns"
        home = self.home if name == OPERATOR else own / "home"
        self.prefixes[name] = [
            "nsenter", f"--mount={spaces}/mnt", f"--net={spaces}/net",
            *([f"--pid={spaces}/pid_for_children"] if processes else []),
            "env", "-i", "-C", str(home), f"HOME={home}", f"TMPDIR={own}/tmp", f"PATH={PATH}",
            "LANG=C.UTF-8", f"TERM={os.environ.get('TERM', 'dumb')}"]
        script(self.directory / f"bin/on-{name}",
               f'exec {shlex.join(self.prefixes[name])} sh -c "$1"')
        packaging = ROOT / "share/packaging"
        steps = [
            *(["cp", "--remove-destination", self.network.directory / f"{number}.{each}",
               f"/etc/{each}"] for each in ETC),
            ["rm", "-rf", "/usr/local/bin", "/etc/ovid"],
            ["cp", "-r", self.directory / "bin", "/usr/local/bin"],
            ["cp", ROOT / "test/system/deployment/systemctl", "/usr/local/bin"],
            ["ln", "-sf", OVID, "/usr/bin/ovid"],
            ["install", "-D", "-m644", "-t", "/lib/systemd/system", packaging / "ovid@.service"]]
        self.run(name, "\n".join(shlex.join(map(str, step)) for step in steps) + f"""
            id ovid >/dev/null 2>&1 || useradd --system --user-group --no-log-init ovid
            printf '%s\\n' '[global]' 'no-index = yes' 'find-links = {self.wheels}' >/etc/pip.conf
            """)

    def run(self, name, commands):
        """Returns the output of these commands, which must succeed."""
        result = subprocess.run([*self.prefixes[name], "sh", "-ec", commands], text=True,
                                errors="replace", stdin=subprocess.DEVNULL, capture_output=True)
        assert result.returncode == 0, f"{name}: {commands}\n{result.stdout}{result.stderr}"
        return result.stdout
