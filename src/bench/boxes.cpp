#include "bench/boxes.hpp"

#include <vector>

#include <fmt/format.h>

#include "ovid/app/program.hpp"

namespace ovid::bench {

std::string box_at(int port) {
  return fmt::format("127.0.0.1:{}", port);
}

void run_box(const std::string& file, const std::string& box, const std::string& data,
             const app::AgentKinds& kinds) {
  std::vector<std::string> words{"ovid-bench", "run", file, box, "--data", data};
  std::vector<char*> arguments;
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  app::program(static_cast<int>(words.size()), arguments.data(), kinds);
}

}  // namespace ovid::bench
