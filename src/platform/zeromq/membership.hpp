#pragma once

// The members of a grid, their addresses and their CURVE keys (rfc.zeromq.org/spec/26). All keys
// are 40 characters of Z85.

#include <map>
#include <string>
#include <vector>

#include "ovid/base/ids.hpp"
#include "platform/zeromq/connection.hpp"

namespace ovid::net {

struct KeyPair {
  std::string public_key;
  std::string secret_key;
};

struct Member {
  std::string name;
  Address address;                  ///< its host may be a name
  std::vector<std::string> keys{};  ///< public; two during a rotation
  bool operator==(const Member&) const = default;
};

struct Membership {
  std::map<base::NodeId, Member> members{};  ///< may include the node itself
  std::vector<std::string> operator_keys{};
  /// Of boxes that have no node id yet. They may only send operator requests, as Role::Box.
  std::vector<std::string> joining_keys{};
  std::string release{};      ///< of this program, for `ovid doctor`
  std::string fingerprint{};  ///< of the service file in force, for `ovid doctor`
  std::vector<std::string> observer_keys{};
  bool operator==(const Membership&) const = default;
};

}  // namespace ovid::net
