#include "platform/cli/version.hpp"

namespace ovid::app {

const char* ovid_version() {
  return OVID_VERSION;
}

}  // namespace ovid::app
