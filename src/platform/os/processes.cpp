#include "platform/os/processes.hpp"

#include <filesystem>
#include <fstream>
#include <iterator>
#include <limits>
#include <string_view>

#include <fmt/format.h>
#include <sys/resource.h>

#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"
#include "platform/os/tcp_table.hpp"

namespace ovid::app {
namespace {

namespace fs = std::filesystem;

std::string read(const fs::path& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

/// Texts that end with a zero byte each.
std::vector<std::string> read_texts(const fs::path& path) {
  std::vector<std::string> texts;
  std::ifstream file(path);
  for (std::string text; std::getline(file, text, '\0');) texts.push_back(text);
  return texts;
}

/// "<id> (<name>) <state> ..."; the name may contain anything.
bool is_stopped(const std::string& stat) {
  const std::size_t end = stat.rfind(") ");
  if (end == std::string::npos || end + 2 >= stat.size()) return false;
  return stat[end + 2] == 'T' || stat[end + 2] == 't';
}

/// Names the network namespace of a process (network_namespaces(7)).
std::string network_of(const fs::path& folder) {
  std::error_code error;
  return fs::read_symlink(folder / "ns/net", error).string();
}

/// Fills in what the open descriptors show.
void look_at_descriptors(const fs::path& folder, Process& process) {
  constexpr std::string_view kSocket = "socket:[";
  std::error_code error;
  rlim_t open = 0;
  for (fs::directory_iterator each(folder / "fd", error), end; !error && each != end;
       each.increment(error)) {
    ++open;
    std::error_code gone;
    const std::string target = fs::read_symlink(each->path(), gone).string();
    if (!target.starts_with(kSocket)) continue;
    const std::string_view number =
        std::string_view(target).substr(kSocket.size(), target.size() - kSocket.size() - 1);
    if (const auto inode =
            base::read_integer<std::uint64_t>(number, 0, std::numeric_limits<std::uint64_t>::max()))
      process.sockets.insert(*inode);
  }
  rlimit limit{};
  if (prlimit(process.id, RLIMIT_NOFILE, nullptr, &limit) == 0)
    process.out_of_descriptors = open >= limit.rlim_cur;
}

}  // namespace

std::string Process::variable(const std::string& name) const {
  for (const std::string& each : variables)
    if (each.starts_with(name + "=")) return each.substr(name.size() + 1);
  return {};
}

std::string Process::command() const {
  std::string line;
  for (const std::string& each : arguments) line += (line.empty() ? "" : " ") + each;
  const bool whole = line.size() <= base::kShownBytesMax;
  return base::on_one_line(line.substr(0, base::kShownBytesMax)) + (whole ? "" : "...");
}

std::vector<Process> processes_with_sockets() {
  std::vector<Process> all;
  const std::string network = network_of("/proc/self");
  std::error_code error;
  for (fs::directory_iterator each("/proc", error), end; !error && each != end;
       each.increment(error)) {
    const auto id =
        base::read_integer(each->path().filename().string(), 1, std::numeric_limits<int>::max());
    if (!id) continue;
    Process process;
    process.id = *id;
    look_at_descriptors(each->path(), process);
    if (process.sockets.empty() || network_of(each->path()) != network) continue;
    std::string name = read(each->path() / "comm");
    if (name.ends_with('\n')) name.pop_back();
    process.program = base::on_one_line(name);
    process.arguments = read_texts(each->path() / "cmdline");
    process.variables = read_texts(each->path() / "environ");
    process.stopped = is_stopped(read(each->path() / "stat"));
    all.push_back(process);
  }
  return all;
}

std::string holder_of(const net::Address& address) {
  const std::vector<TcpSocket> table = tcp_sockets();
  const TcpSocket* listener = listener_at(table, address);
  if (listener == nullptr) return {};
  for (const Process& each : processes_with_sockets())
    if (each.sockets.contains(listener->inode))
      return fmt::format("process {} ({})", each.id, each.command());
  return {};
}

}  // namespace ovid::app
