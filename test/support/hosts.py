"""Hosts with names: network namespaces, each with its own /etc/hosts and its own name server,
which never replies. Needs root. $EMULATOR names test/system/faults/emulator of a build."""
import contextlib
import pathlib
import socket
import subprocess
import tempfile

from support import emulated, skip

ETC = {"hosts": "", "nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n",
       "resolv.conf": "nameserver 127.0.0.1\noptions timeout:5 attempts:1\n"}
HOSTS_MAX = 80


def require_hosts():
    """Skips the test program if hosts cannot be made."""
    probe = subprocess.run(["unshare", "--mount", "true"], capture_output=True, text=True)
    if reason := probe.stderr.strip() or emulated.impossible():
        skip(f"cannot create hosts: {reason}")


def with_mounts(mounts):
    """The prefix of a command that sees each source at its target, in a private mount namespace."""
    script = ('while [ "$1" != -- ]; do mount -n --rbind "$1" "$2" || exit; shift 2; done; '
              'shift; exec "$@"')
    paths = [str(path) for target, source in mounts.items() for path in (source, target)]
    return ["unshare", "--mount", "sh", "-c", script, "sh", *paths, "--"]


class Hosts(emulated.EmulatedNetwork):
    """Hosts are numbered in the order of their names. `delay_ms` applies to each direction."""

    def __init__(self, names, delay_ms=0, addresses_per_host=1):
        assert len(names) <= HOSTS_MAX
        self.names = names
        self.pools = [[self.address(host + HOSTS_MAX * turn) for turn in range(addresses_per_host)]
                      for host in range(len(names))]  # the current address first
        self.resources = contextlib.ExitStack()
        super().__init__(len(names), emulated.Path(rate_kbit=1_000_000, rtt_ms=2 * delay_ms))
        self.directory = pathlib.Path(self.resources.enter_context(tempfile.TemporaryDirectory()))
        for host, machine in enumerate(self.machines):
            for name, text in ETC.items():
                (self.directory / f"{host}.{name}").write_text(text)
            machine.prefix = with_mounts(
                {f"/etc/{name}": self.directory / f"{host}.{name}" for name in ETC})
            with machine.entered():
                server = self.resources.enter_context(socket.socket(type=socket.SOCK_DGRAM))
                server.bind(("127.0.0.1", 53))
            self.publish(host)

    def addresses(self, machine):
        return self.pools[machine]

    def publish(self, host, peers=True):
        """Writes /etc/hosts as Debian does, with the host's own name on loopback. Without `peers`,
        looking up any other name hangs."""
        lines = ["127.0.0.1 localhost", f"127.0.1.1 {self.names[host]}"]
        lines += [f"{self.pools[other][0]} {name}" for other, name in enumerate(self.names)
                  if peers and other != host]
        with open(self.directory / f"{host}.hosts", "r+") as file:  # in place, and never empty
            file.write("\n".join(lines) + "\n")
            file.truncate()

    def renumber(self, host):
        """Gives the host its next address. Other hosts learn it from publish()."""
        pool, machine = self.pools[host], self.machines[host]
        pool.append(pool.pop(0))
        machine.ip(f"addr add {pool[0]}/32 dev {emulated.DEVICE}")
        machine.ip(f"route replace {emulated.NETWORK} dev {emulated.DEVICE} src {pool[0]}")
        machine.ip(f"addr del {pool[-1]}/32 dev {emulated.DEVICE}")

    def mislead(self, here, there):
        """Drops what is sent in this direction, as namespaces.Cables does."""
        for address in self.pools[there]:
            self.machines[here].ip(f"route add blackhole {address}")

    def lead(self, here, there):
        for address in self.pools[there]:
            self.machines[here].ip(f"route del blackhole {address}")

    def close(self):
        super().close()
        self.resources.close()


class RoutedHosts(Hosts):
    """Hosts with fixed addresses that the kernel connects, with the first one as the router. The
    emulator is a single process, and cannot keep up with a mesh of dozens of hosts."""

    def _set_up(self, number):
        router, machine, address = self.machines[0], self.machines[number], self.address(number)
        machine.ip("link set lo up")
        machine.ip(f"addr add {address}/32 dev lo")
        if machine is router:
            with router.entered():
                pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
            return
        router.ip(f"link add to{number} up type veth peer name uplink netns {machine.path}")
        machine.ip("link set uplink up")
        router.ip(f"route add {address} dev to{number}")
        machine.ip(f"route add {emulated.NETWORK} via {self.address(0)} dev uplink onlink")

    def change(self, path, seed=1):
        assert path.rtt_ms == 0
