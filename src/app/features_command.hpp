#pragma once

// `ovid features`: the optional features of this build.

#include <string>

namespace ovid::app {

/// One line for each feature: a word that names it, "yes" or "no", and a description.
std::string feature_table();

}  // namespace ovid::app
