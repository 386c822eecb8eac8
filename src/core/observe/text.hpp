#pragma once
// Events as text.

#include <string>

#include "core/observe/event.hpp"
#include "core/observe/names.hpp"

namespace ovid::observe {

/// In one line, for people, without the peer.
std::string text_of(const Event& event, const Names& names = {});

}  // namespace ovid::observe
