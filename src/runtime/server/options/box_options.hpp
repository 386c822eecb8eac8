#pragma once
// `ovid run`: one box of a configuration, with units, ranges and defaults.

#include <cstddef>
#include <optional>
#include <string>
#include <variant>

#include "platform/cli/answer.hpp"
#include "platform/cli/surroundings.hpp"
#include "runtime/server/options/node_options.hpp"

namespace ovid::app {

/// The command line as typed.
struct RawBox {
  std::string file;
  std::string box;
  std::string data = "ovid-data";
  double loss = 0;
  std::string delay_ms;
  int seed = -1;  // -1: another one each time
  bool input_for_none = false;
  bool trust_local_keys = false;
  std::string probe_socket;
  bool debug = false;
  std::string log_folder;
  RawNode node;
};

/// The place of a box in its configuration, by its name or another name for its address.
std::optional<std::size_t> find_box(const config::Configuration& grid, const std::string& text);

void declare_run(CLI::App& run, RawBox& raw);
/// The Go implementation of Ovid writes options with one dash, "-loss=0.1". With "-log", the log
/// goes to the working folder.
std::string usual_spelling(std::string argument);
/// Reads the configuration. An answer if it has mistakes, which standard error has then; a text if
/// an option is wrong.
std::variant<NodeOptions, Answer, std::string> box_options_of(const CLI::App& run, RawBox& raw,
                                                              const Surroundings& surroundings);

}  // namespace ovid::app
