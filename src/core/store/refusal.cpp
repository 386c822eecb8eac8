#include "core/store/refusal.hpp"

namespace ovid::store {

Refusal damage(std::string_view file, std::uint64_t offset) {
  return {std::string(file) + " is damaged at byte " + std::to_string(offset)};
}

}  // namespace ovid::store
