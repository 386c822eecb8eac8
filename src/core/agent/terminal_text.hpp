#pragma once
// What agents print at their node's terminal.

#include <string>
#include <utility>

#include "ovid/agent/effects.hpp"
#include "ovid/base/bytes.hpp"

namespace ovid::agent {

/// One line.
inline void print(Effects& effects, std::string line) {
  effects.reply(kTerminal, {base::Bytes::of(std::move(line) + "\n")});
}

}  // namespace ovid::agent
