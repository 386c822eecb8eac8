#include "runtime/server/security/membership.hpp"

#include <algorithm>
#include <variant>

#include <fmt/format.h>

#include "core/base/text_hash.hpp"
#include "platform/cli/version.hpp"
#include "replication/config/service/toml.hpp"
#include "runtime/server/security/credentials.hpp"

namespace ovid::app {
namespace {

void merge_keys(std::vector<std::string>& into, const std::vector<std::string>& keys) {
  for (const std::string& key : keys)
    if (std::ranges::count(into, key) == 0) into.push_back(key);
}

std::uint64_t hash_of_tree(const config::Json& node, std::uint64_t hash) {
  hash = base::text_hash(node.text, base::text_hash(node.key, hash + node.items.size()));
  for (const config::Json& item : node.items) hash = hash_of_tree(item, hash);
  return hash;
}

}  // namespace

std::string file_fingerprint(const config::Configuration& service) {
  std::uint64_t hash = 0;
  const auto mix = [&hash](const std::string& name, const std::vector<std::string>& values) {
    hash = base::text_hash(name, hash);
    for (const std::string& value : values) hash = base::text_hash(value, hash);
  };
  mix(service.name, service.operator_keys);
  if (!service.observer_keys.empty()) mix("observers", service.observer_keys);
  for (const config::Box& box : service.boxes) mix(box.name, box.keys);
  for (const config::Gateway& gateway : service.gateways) {
    mix(fmt::format("{} {} {}", gateway.name, gateway.protocol, gateway.to), gateway.keys);
    if (gateway.has_key_list && gateway.keys.empty()) mix("no clients", {});
    if (!gateway.server_key.empty()) mix(gateway.server_key, {});
    for (const auto& [box, address] : gateway.listen) mix(box, {});
  }
  // From the text, because the parsed agents depend on the kinds that a program knows.
  const auto tree = config::read_toml(service.text);
  if (const auto* root = std::get_if<config::Json>(&tree))
    for (const config::Json& section : root->items)
      if (section.key == "agents") hash = hash_of_tree(section, hash);
  return fmt::format("{:016x}", hash);
}

KeySet box_keys_of(const config::Configuration& service) {
  KeySet keys;
  for (const config::Box& box : service.boxes) keys.insert(box.keys.begin(), box.keys.end());
  return keys;
}

net::Membership membership_of(const config::Configuration& local,
                              const std::vector<config::Configuration>& applied,
                              const std::map<std::string, std::uint16_t>& numbers,
                              bool trust_local_keys, const KeySet& endorsed) {
  net::Membership membership{
      .release = ovid_version(),
      .fingerprint = file_fingerprint(applied.empty() ? local : applied.back())};
  std::map<std::string, net::Member> boxes;
  const auto take = [&](const config::Configuration& file, bool with_keys) {
    if (with_keys) merge_keys(membership.operator_keys, file.operator_keys);
    if (with_keys) merge_keys(membership.observer_keys, file.observer_keys);
    for (const config::Box& box : file.boxes) {
      net::Member& member = boxes[box.name];
      member.name = box.name;
      member.address = {box.host, box.port};
      for (const std::string& key : box.keys)
        if (with_keys || endorsed.contains(key)) merge_keys(member.keys, {key});
    }
  };
  for (const config::Configuration& file : applied) take(file, uses_keys(file));
  take(local, trust_local_keys || std::ranges::none_of(applied, uses_keys));
  for (const auto& [name, member] : boxes) {
    if (numbers.contains(name))
      membership.members[{numbers.at(name)}] = member;
    else
      merge_keys(membership.joining_keys, member.keys);
  }
  return membership;
}

}  // namespace ovid::app
