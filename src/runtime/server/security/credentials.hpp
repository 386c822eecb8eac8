#pragma once

// Finds the secret key of a box, a gateway or a command. These functions throw base::CannotStart
// with a message that names the remedy.

#include <optional>
#include <string>
#include <vector>

#include "ovid/config/configuration.hpp"
#include "platform/zeromq/membership.hpp"

namespace ovid::app {

inline constexpr const char* kKeyOptionHelp =
    "secret key file, or the directory that contains it (or OVID_KEY); default: NAME.keys next to "
    "the service file";

struct KeyLocation {
  std::string file;   ///< the path of the configuration
  std::string key{};  ///< the value of --key; empty: $OVID_KEY, or else key_directory()
};

/// NAME.keys next to the file. NAME is the name of the service, or the stem of a JSON file.
std::string key_directory(const config::Configuration& grid, const std::string& file);

bool uses_keys(const config::Configuration& service);
/// Whether it listens beyond loopback.
bool is_exposed(const config::Gateway& gateway);
/// Why the service must not be started or applied as it is; empty if it may, and for a JSON
/// configuration.
std::vector<std::string> security_objections(const config::Configuration& service,
                                             const std::string& file);

/// Nullopt if the service uses no keys. Also throws if there are security_objections().
std::optional<net::KeyPair> box_key(const config::Configuration& service, const std::string& box,
                                    const KeyLocation& location);
/// Nullopt if the service uses no keys. An observer's, if the directory has no operator's.
std::optional<net::KeyPair> operator_key(const config::Configuration& service,
                                         const KeyLocation& location);
/// Nullopt if the directory has the secret of none of the service's observers.
std::optional<net::KeyPair> observer_key(const config::Configuration& service,
                                         const KeyLocation& location);
/// Nullopt if the gateway has no server key. The secret is next to that of the box.
std::optional<net::KeyPair> gateway_key(const config::Configuration& service,
                                        const config::Gateway& gateway,
                                        const KeyLocation& location);

net::Member member_of(const config::Box& box);
std::vector<net::Member> members_of(const config::Configuration& service);

}  // namespace ovid::app
