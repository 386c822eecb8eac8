#include "app/commands/labs/paxos_compare.hpp"

#include <cstddef>
#include <string_view>

#include <fmt/format.h>

#include "core/base/counted.hpp"
#include "core/base/words.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/os/files.hpp"

namespace ovid::app {
namespace {

/// One line of the longest agreement so far, and the file that has it.
struct Agreed {
  std::string text = "hole";
  std::string file;
};

}  // namespace

void declare_paxos_compare(CLI::App& command, RawPaxosCompare& raw) {
  add_texts(command, "file", "FILE", raw.files, "replica log files").required();
}

std::variant<Answer, std::string> paxos_compare_of(const RawPaxosCompare& raw) {
  std::vector<Agreed> lines;
  for (const std::string& file : raw.files) {
    std::string log;
    if (const std::string error = read_file(file, log); !error.empty())
      return Answer{fmt::format("ovid: cannot read {}: {}\n", file, error), 1};
    std::string_view rest = log;
    for (std::size_t at = 0; !rest.empty(); ++at) {
      const auto [line, left] = base::halves_of(rest, '\n');
      rest = left;
      if (at == lines.size()) lines.emplace_back();
      Agreed& agreed = lines[at];
      if (line == "hole" || line == agreed.text) continue;
      if (agreed.text != "hole")
        return Answer{fmt::format("line {} differs:\n{}: {}\n{}: {}\n", at + 1, agreed.file,
                                  agreed.text, file, line),
                      1};
      agreed = {std::string(line), file};
    }
  }
  return Answer{fmt::format("{} agree: {}\n", base::counted(raw.files.size(), "log"),
                            base::counted(lines.size(), "line")),
                0};
}

}  // namespace ovid::app
