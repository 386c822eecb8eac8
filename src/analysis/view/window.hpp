#pragma once
// A part of a run.

#include "ovid/base/time.hpp"

namespace ovid::view {

/// Times since the first event of the run; by default all of it.
struct Window {
  base::Duration from{};
  base::Duration to = base::Duration::max();
};

}  // namespace ovid::view
