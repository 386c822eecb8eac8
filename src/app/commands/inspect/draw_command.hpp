#pragma once
// `ovid draw`: makes a picture of recordings.

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "analysis/view/window.hpp"
#include "platform/cli/arguments.hpp"

namespace ovid::app {

/// The command line as typed.
struct RawDraw {
  std::vector<std::string> files;
  std::string output;
  std::string window;
  bool svg = false;
  bool shiviz = false;
  bool chrome = false;
  bool links = false;
};

struct DrawOptions {
  enum class Form : std::uint8_t { Page, Figure, ShiViz, Chrome };
  std::vector<std::string> files;  ///< or folders with files *.ovr
  std::string output;
  view::Window window;
  Form form = Form::Page;
  bool links = false;  ///< draw the nodes, even if the recording has the events of agents
};

void declare_draw(CLI::App& draw, RawDraw& raw);
/// The options, or an error that names the wrong value.
std::variant<DrawOptions, std::string> draw_options_of(const RawDraw& raw);

/// Exit status: 0, or 1 if a recording cannot be read, or the picture cannot be made or written.
/// Standard error says why.
int run_draw(const DrawOptions& options);

}  // namespace ovid::app
