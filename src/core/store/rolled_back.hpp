#pragma once

// The exception that ends a process whose store has turned out to be an older copy.

#include <stdexcept>

namespace ovid::store {

class RolledBack : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

}  // namespace ovid::store
