#include "app/commands/config/graphviz.hpp"

#include <cerrno>
#include <cstdio>
#include <memory>

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

namespace ovid::app {
namespace {

constexpr rlim_t kProcessorSecondsMax = 10;

using File = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;

File temporary_file() {
  return {std::tmpfile(), std::fclose};
}

/// In the child. Nobody reads what `dot` complains about: our own layout takes its place.
[[noreturn]] void become_dot(int input, int output) {
  const rlimit limit{kProcessorSecondsMax, kProcessorSecondsMax};
  const int nowhere = open("/dev/null", O_WRONLY);
  if (setrlimit(RLIMIT_CPU, &limit) == 0 && dup2(input, STDIN_FILENO) >= 0 &&
      dup2(output, STDOUT_FILENO) >= 0 && dup2(nowhere, STDERR_FILENO) >= 0)
    execlp("dot", "dot", "-Tsvg", nullptr);
  _exit(127);
}

std::string contents_of(std::FILE* file) {
  std::string contents;
  char chunk[1 << 16];
  std::rewind(file);
  while (const std::size_t size = std::fread(chunk, 1, sizeof chunk, file))
    contents.append(chunk, size);
  return contents;
}

}  // namespace

std::optional<std::string> laid_out(const std::string& graph) {
  const File input = temporary_file();
  const File output = temporary_file();
  if (!input || !output || std::fwrite(graph.data(), 1, graph.size(), input.get()) != graph.size())
    return std::nullopt;
  std::rewind(input.get());  // writes the buffer
  const pid_t child = fork();
  if (child < 0) return std::nullopt;
  if (child == 0) become_dot(fileno(input.get()), fileno(output.get()));
  int status = 0;
  while (waitpid(child, &status, 0) < 0)
    if (errno != EINTR) return std::nullopt;
  if (status != 0) return std::nullopt;
  return contents_of(output.get());
}

}  // namespace ovid::app
