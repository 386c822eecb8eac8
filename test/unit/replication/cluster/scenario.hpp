#pragma once

// Scripted runs of a cluster. Each throws if its rule is broken.

#include <map>
#include <string>

namespace ovid::test::scenarios {

/// Thrown by a scenario that this build cannot run.
struct Skipped {
  std::string reason;
};

/// By name. Complete when main begins.
inline std::map<std::string, void (*)()>& all() {
  static std::map<std::string, void (*)()> scenarios;
  return scenarios;
}

}  // namespace ovid::test::scenarios

/// Begins the definition of a scenario, and adds it to all().
#define OVID_SCENARIO(name)                                               \
  inline void name();                                                     \
  inline const bool name##_is_listed = all().emplace(#name, name).second; \
  inline void name()
