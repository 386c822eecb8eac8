#!/usr/bin/env python3
"""Boots a workstation and the hosts alpha, beta and gamma, for trying the deployment guides.

Each is a Debian container with a real systemd, journald, sshd and sudo, whose root has no
privileges outside. The workstation has Ovid installed, and the package in the home directory of
its user. There is no network beyond the four machines, so the packages that the guides need are
already installed. pip finds a stand-in for itsdangerous, and any other wheel in /srv/wheels.

Run this as root, after `test/system/deployment/prepare build --debian`. Once the machines are up,
it writes the script LOGIN. `LOGIN COMMAND` runs a command on the workstation, and `LOGIN` alone
opens a shell there. SIGINT or SIGTERM deletes the machines and the script.
"""
import argparse
import contextlib
import os
import pathlib
import shlex
import shutil
import signal
import stat
import subprocess
import sys
import tempfile
import threading

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

import cgroups  # noqa: E402
from guide import BOXES, BUILD, prepared, write_wheel  # noqa: E402
from machines import PATH, require_machines, script  # noqa: E402
from support import ROOT, TIMEOUT, isolate, skip, wait_until  # noqa: E402
from support.cluster import OPERATOR  # noqa: E402
from support.hosts import RoutedHosts  # noqa: E402

FIRST_ID = 100000  # A machine's root is this user outside.
CONFIGURE = """useradd --create-home --shell /bin/bash user
echo 'user ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/user
mkdir -m 700 /home/user/.ssh
cd /home/user/.ssh
ssh-keygen -q -t ed25519 -N '' -f id_ed25519
cp id_ed25519.pub authorized_keys
echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >known_hosts
echo 'KexAlgorithms curve25519-sha256' >config # The default takes far more CPU time.
chown -R user:user .
printf '%s\\n' '[global]' 'no-index = yes' 'find-links = /srv/wheels' >/etc/pip.conf
truncate -s 0 /etc/machine-id /etc/apt/sources.list /etc/resolv.conf
# The journal's directory has an ACL, whose ids would not be shifted.
rm -rf /var/lib/dbus/machine-id /var/log/journal
mkdir /var/log/journal /srv/wheels
# A user namespace cannot mount these file systems.
for each in config debug tracing; do
  ln -s /dev/null /etc/systemd/system/sys-kernel-$each.mount
done"""
# Without shared mounts, every LoadCredential= fails.
INIT = """mount --make-rshared /
echo ready
exec env -i container=test /lib/systemd/systemd >/dev/null"""


def require_systemd_machines() -> None:
    """Isolates this process from the machine's network and mounts, or skips the test program."""
    prepared("systemd.ready")
    isolate(as_root=os.geteuid() == 0)
    require_machines()
    os.umask(0o022)
    try:
        with contextlib.ExitStack() as stack:
            probe = subprocess.run(
                [*container(new_user_namespace(stack), stack), "sh", "-ec",
                 f"mount -t proc proc /proc; mount -rt sysfs sys /sys; {cgroups.mount_commands()}"],
                capture_output=True, text=True)
        if probe.returncode != 0:
            raise OSError(probe.stderr.strip())
    except OSError as error:
        skip(f"cannot create a container for systemd: {error}")


def new_user_namespace(stack: contextlib.ExitStack) -> int:
    """Returns a process in new user and network namespaces, which ends when `stack` is closed."""
    holder = stack.enter_context(subprocess.Popen(
        ["unshare", "--user", "--net", "sh", "-c", "echo ready; exec cat"], text=True,
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        start_new_session=True))
    if (line := holder.stdout.readline().strip()) != "ready":
        raise OSError(line)
    for name in ("uid_map", "gid_map"):
        pathlib.Path(f"/proc/{holder.pid}/{name}").write_text(f"0 {FIRST_ID} 65536")
    return holder.pid


def container(holder: int, stack: contextlib.ExitStack) -> list[str]:
    """The prefix of a command that becomes process 1 of a container with cgroups of its own. The
    container ends with the thread that starts it."""
    join = "".join(f"echo $$ >{shlex.quote(str(each))}/cgroup.procs\n"
                   for each in cgroups.delegate(FIRST_ID, stack))
    return ["sh", "-ec", join + 'cd /; exec "$@"', "sh", "env", "-i", f"PATH={PATH}",
            "nsenter", f"--target={holder}", "--user", "--net", "setpriv", "--pdeathsig=KILL",
            "unshare", "--mount", "--pid", "--ipc", "--uts", "--cgroup", "--kill-child"]


def create_image(image: pathlib.Path) -> None:
    subprocess.run(["cp", "-a", prepared("systemd"), image], check=True)
    subprocess.run(["chroot", image, "sh", "-ec", CONFIGURE], check=True)
    write_wheel(image / "srv/wheels")
    paths = [os.path.join(parent, name) for parent, directories, files in os.walk(image)
             for name in directories + files]
    for path in paths:
        if (old := os.lstat(path)).st_uid < FIRST_ID:  # A hard link may be shifted already.
            os.lchown(path, old.st_uid + FIRST_ID, old.st_gid + FIRST_ID)
            if old.st_mode & (stat.S_ISUID | stat.S_ISGID):
                os.chmod(path, old.st_mode)


class Network(RoutedHosts):
    """Each network namespace belongs to its machine's user namespace, as sysfs and sshd require."""

    def _set_up(self, number: int) -> None:
        machine = self.machines[number]
        machine.holder = new_user_namespace(self.resources)
        with open(f"/proc/{machine.holder}/ns/net") as owned:
            os.dup2(owned.fileno(), machine.descriptor, inheritable=False)
        super()._set_up(number)


class Machine:
    """Runs the systemd in `root`, and starts it again after `systemctl reboot`."""

    def __init__(self, root: pathlib.Path, holder: int) -> None:
        self.root, self.holder = root, holder
        self.process = root.with_name("process")  # This link into /proc follows reboots.
        self.boots = 0
        self.closed = threading.Event()
        self.thread = threading.Thread(target=self.supervise)
        self.thread.start()

    def supervise(self) -> None:
        while self.run_init() == -signal.SIGHUP:
            pass

    def run_init(self) -> int | None:
        # The machine's root may be unable to read the checkout.
        enter = ["sh", "-c", (ROOT / "test/system/bare/enter").read_text(), "enter", self.root]
        with contextlib.ExitStack() as stack:
            init = stack.enter_context(subprocess.Popen(
                [*container(self.holder, stack), *enter, "sh", "-ec",
                 cgroups.mount_commands() + INIT],
                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, start_new_session=True))
            stack.callback(init.kill)
            assert init.stdout.readline() == b"ready\n", f"{self.root} cannot boot"
            self.process.symlink_to(f"/proc/{init.pid}")
            stack.callback(self.process.unlink)
            self.boots += 1
            while init.poll() is None and not self.closed.wait(0.1):
                pass
            return init.returncode

    def prefix(self, user: str, directory: str) -> list[str]:
        spaces = {"user": "user", "mount": "mnt", "net": "net", "ipc": "ipc", "uts": "uts",
                  "pid": "pid_for_children"}
        return ["nsenter", *(f"--{kind}={self.process}/ns/{name}" for kind, name in spaces.items()),
                "setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups", "--reset-env",
                "env", "-C", directory, "LANG=C.UTF-8"]

    def wait_for_boot(self, number: int) -> None:
        def state():
            return self.boots == number and subprocess.run(
                [*self.prefix("root", "/"), "sh", "-c", "[ -S /run/systemd/private ] && "
                 "systemctl is-system-running --wait && exit; systemctl --failed --no-legend"],
                capture_output=True, text=True, timeout=3 * TIMEOUT).stdout

        assert (result := wait_until(state, f"{self.root} to boot")) == "running\n", result

    def close(self) -> None:
        self.closed.set()
        self.thread.join()


class SystemdMachines(contextlib.ExitStack):
    """These have the interface of machines.Machines, but the operator is an ordinary user."""

    def __enter__(self) -> "SystemdMachines":
        try:
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def start(self) -> None:
        self.network = self.enter_context(contextlib.closing(Network([OPERATOR, *BOXES])))
        self.directory = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory()))
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", self.directory],
                       check=True)
        self.callback(subprocess.run, ["umount", "--lazy", self.directory], check=True)
        create_image(self.directory / "image")
        self.machines = {name: self.boot(number, name)
                         for number, name in enumerate(self.network.names)}
        self.prefixes = {name: machine.prefix("user", "/home/user")
                         for name, machine in self.machines.items()}
        for machine in self.machines.values():
            machine.wait_for_boot(1)
        self.home = self.machines[OPERATOR].root / "home/user"
        [package] = BUILD.glob("deployment/ovid_*.deb")
        owner = self.home.stat()
        os.chown(shutil.copy(package, self.home), owner.st_uid, owner.st_gid)
        self.run(OPERATOR, "dpkg --install /home/user/ovid_*.deb")

    def boot(self, number: int, name: str) -> Machine:
        own = self.directory / name
        for each in ("upper", "work", "root"):
            (own / each).mkdir(parents=True)
        os.chown(own / "upper", FIRST_ID, FIRST_ID)
        subprocess.run(["mount", "-t", "overlay", "overlay", "root", "-o",
                        "lowerdir=../image,upperdir=upper,workdir=work"], cwd=own, check=True)
        (own / "root/etc/hostname").write_text(name + "\n")
        hosts = shutil.copyfile(self.network.directory / f"{number}.hosts", own / "root/etc/hosts")
        os.chown(hosts, FIRST_ID, FIRST_ID)
        return self.enter_context(contextlib.closing(
            Machine(own / "root", self.network.machines[number].holder)))

    def reboot(self, names: list[str]) -> None:
        boots = {name: self.machines[name].boots for name in names}
        for name in names:
            self.run(name, "systemctl --no-block start reboot.target")
        for name in names:
            self.machines[name].wait_for_boot(boots[name] + 1)

    def run(self, name: str, commands: str) -> str:
        """Returns the output of these commands, which run as root and must succeed."""
        result = subprocess.run([*self.machines[name].prefix("root", "/"), "sh", "-ec", commands],
                                text=True, errors="replace", stdin=subprocess.DEVNULL,
                                capture_output=True)
        assert result.returncode == 0, f"{name}: {commands}\n{result.stdout}{result.stderr}"
        return result.stdout


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("login", metavar="LOGIN", type=pathlib.Path, help="the script to write")
    login = parser.parse_args().login.absolute()
    if os.path.lexists(login):
        parser.error(f"{login} exists; remove it, or choose another path")
    require_systemd_machines()
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: sys.exit())
    with SystemdMachines() as machines:
        script(login, f"exec nsenter --target={os.getpid()} --mount "
                      f'{shlex.join(machines.prefixes[OPERATOR])} bash ${{1+-c "$*"}}')
        machines.callback(login.unlink, missing_ok=True)
        print(f"The machines are up. Log in with {login}, and delete them with: kill {os.getpid()}",
              flush=True)
        threading.Event().wait()


if __name__ == "__main__":
    main()
