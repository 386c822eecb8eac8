#pragma once
// Says in plain words why a text is no JSON.

#include <cstddef>
#include <string_view>

#include "replication/config/mistake.hpp"

namespace ovid::config {

/// `at`: the last byte of the first token that is out of place; anything beyond it if none is.
Mistake json_mistake(std::string_view file, std::size_t at);

}  // namespace ovid::config
