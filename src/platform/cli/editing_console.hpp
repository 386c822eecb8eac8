#pragma once
// A terminal with line editing and history, by libedit.

#include <memory>

#include "platform/cli/console.hpp"

namespace ovid::app {

/// Null if this program was built without libedit, or if standard input or output is no terminal.
std::unique_ptr<Console> make_editing_console(int news, Console::OnNews on_news);

}  // namespace ovid::app
