#pragma once

// The command line of `ovid maelstrom test`: Maelstrom's options, and ours for seeds.

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "app/commands/sim/seed_runs.hpp"
#include "platform/cli/arguments.hpp"
#include "verify/maelstrom/options.hpp"

namespace ovid::app {

inline constexpr int kMaelstromUsageStatus = 254;

struct MaelstromOptions {
  maelstrom::TestOptions test{};
  SeedRange seeds{};
  std::string note{};                     ///< on the seeds, for standard error
  std::vector<base::Finding> warnings{};  ///< about the command line
  sim::Reduction reduction{};
  int jobs = default_jobs();
  double shrink_seconds = 20;
  bool as_json = false;
  bool logs_errors = false;
  bool logs_sends = false;
  bool logs_receipts = false;
};

/// As typed.
struct RawMaelstrom {
  MaelstromOptions options{};
  std::vector<std::string> words{};  ///< "test", and the program's arguments
  int node_count = 0;
  int test_count = 1;
  std::string concurrency = "1n";
  std::string nodes{}, availability{}, seed{}, seeds{}, reduction{};
};

void declare_maelstrom(CLI::App& command, RawMaelstrom& raw);
std::variant<MaelstromOptions, std::string> maelstrom_options_of(const RawMaelstrom& raw);

}  // namespace ovid::app
