#pragma once
// `ovid data`: looks at the stores that nodes have left in a folder (`ovid node --data`).

#include <cstdint>
#include <string>
#include <variant>

#include "platform/cli/arguments.hpp"

namespace ovid::app {

/// The command line as typed.
struct RawData {
  std::string folder;
  bool verify = false;
  bool dump = false;
  bool compact = false;
  std::string move;
  std::string to;
  std::string create;
};

struct DataOptions {
  enum class Task : std::uint8_t { List, Verify, Dump, Compact };
  std::string folder;
  Task task = Task::List;
  /// As BOX/AGENT. If there is a target, it gets the data of the source, or none, instead of a
  /// task.
  std::string source{};
  std::string target{};
};

void declare_data(CLI::App& data, RawData& raw);
/// The options, or an error.
std::variant<DataOptions, std::string> data_options_of(const RawData& raw);

/// Exit status: 0, or 1 if there is no store, or one that is in use, damaged or cannot be read.
/// Standard error names each of those.
int run_data(const DataOptions& options);

}  // namespace ovid::app
