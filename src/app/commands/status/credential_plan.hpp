#pragma once

// Decides what a release may do to the tokens, passwords and TLS files of one box, so that its
// clients can still connect afterwards. It does no I/O, and none of its texts quotes a file.

#include <map>
#include <set>
#include <string>
#include <vector>

#include "ovid/config/configuration.hpp"
#include "runtime/gateways/x509.hpp"

namespace ovid::app {

/// The gateways that listen on a box, and their files.
struct BoxCredentials {
  std::vector<config::Gateway> gateways{};
  /// This has the contents for every path that the gateways name. An absent file is empty.
  std::map<std::string, std::string> files{};
};

struct CredentialOptions {
  bool allows_lockout = false;
  bool allows_older = false;
  bool accepts_problems = false;  ///< A certificate that is already invalid may stay.
  bool can_keep = false;          ///< The script can leave a file of the release out.
};

struct CredentialPlan {
  struct Line {
    std::string gateway;
    std::string text;
    bool operator==(const Line&) const = default;
  };
  std::vector<Line> changes{};
  std::vector<Line> refusals{};  ///< If there are any, nothing may be installed.
  std::set<std::string> kept{};  ///< The host keeps these files instead of those of the release.
};

struct CredentialChange {
  config::Box box;
  BoxCredentials installed{};  ///< Its files also include the paths of `shipped`.
  BoxCredentials shipped{};
  /// Files that any host has. They show what the clients of a new host will expect.
  std::map<std::string, std::string> elsewhere{};
};

CredentialPlan plan_credentials(const CredentialChange& change, const CredentialOptions& options,
                                gateways::Validity::Time now);

}  // namespace ovid::app
