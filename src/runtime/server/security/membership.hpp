#pragma once

// Decides whom a box of a service trusts.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "ovid/config/configuration.hpp"
#include "platform/zeromq/membership.hpp"

namespace ovid::app {

/// Equal for service files that differ only in comments, formatting and addresses.
std::string file_fingerprint(const config::Configuration& service);

using KeySet = std::set<std::string>;
KeySet box_keys_of(const config::Configuration& service);

/// `applied` has the files that are in force, oldest first; it is empty before founding. Addresses
/// come from the local file if it has the box. Keys come from the applied files, so that an
/// outdated local file cannot bring a removed key back; the local keys count only if those files
/// have none, or with `trust_local_keys`. The local key of a box also counts if it is `endorsed`.
net::Membership membership_of(const config::Configuration& local,
                              const std::vector<config::Configuration>& applied,
                              const std::map<std::string, std::uint16_t>& numbers,
                              bool trust_local_keys, const KeySet& endorsed = {});

}  // namespace ovid::app
