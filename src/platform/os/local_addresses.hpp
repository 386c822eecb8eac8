#pragma once
// The addresses of this machine.

#include <set>
#include <string>

namespace ovid::app {

/// As they were when the object was made (getifaddrs(3)).
class LocalAddresses {
 public:
  LocalAddresses();
  /// `address` is numeric. All of 127.0.0.0/8 is local (RFC 1122, section 3.2.1.3).
  bool contains(const std::string& address) const;

 private:
  std::set<std::string> addresses_;
};

}  // namespace ovid::app
