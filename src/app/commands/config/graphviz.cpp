#include "app/commands/config/graphviz.hpp"

#include <system_error>

#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/resource.h>

#include "platform/disk/folder.hpp"
#include "platform/os/child_process.hpp"

namespace ovid::app {

std::optional<std::string> laid_out(const std::string& graph) try {
  const disk::Descriptor input(memfd_create("graph", MFD_CLOEXEC));
  const disk::Descriptor output(memfd_create("svg", MFD_CLOEXEC));
  if (pwrite(input.number(), graph.data(), graph.size(), 0) != std::ssize(graph))
    return std::nullopt;
  const ChildProcess dot({input.number(), output.number(), ChildProcess::kDevNull}, [] {
    const rlimit cpu_seconds{10, 10};
    setrlimit(RLIMIT_CPU, &cpu_seconds);  // fails only if the limit is already lower
    exec_program(program_in_path("dot"), {"dot", "-Tsvg"});
  });
  if (dot.wait().status != 0) return std::nullopt;
  return std::string(disk::read_file(fmt::format("/proc/self/fd/{}", output.number())).view());
} catch (const std::system_error&) {
  return std::nullopt;
}

}  // namespace ovid::app
