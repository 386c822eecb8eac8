#include "replication/config/box_reader.hpp"

#include <algorithm>
#include <string_view>

#include <fmt/format.h>

#include "core/base/ip_address.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"
#include "ovid/base/ids.hpp"
#include "replication/config/address_advice.hpp"

namespace ovid::config {
namespace {

constexpr const char* kExamples = R"("127.0.0.1:5000", "[::1]:5000" or "host.example:5000")";
constexpr const char* kAllIpv4 = "0.0.0.0";
constexpr const char* kAll = "::";  // IPv4 too, as Linux does by default: ipv6(7), IPV6_V6ONLY

/// A box as it stands in the file.
struct Spelling {
  std::string host;  // small letters, without brackets
  std::uint16_t port = 0;
  bool in_brackets = false;
};

bool is_ipv6(std::string_view host) {
  return host.find(':') != host.npos;
}

bool is_written_right(const Spelling& box) {
  const std::string_view allowed = box.in_brackets ? "0123456789abcdefghijklmnopqrstuvwxyz.:%_-"
                                                   : "0123456789abcdefghijklmnopqrstuvwxyz.-_";
  return !box.host.empty() && box.host.find_first_not_of(allowed) == box.host.npos &&
         is_ipv6(box.host) == box.in_brackets;
}

/// Nothing after a complaint.
std::optional<Spelling> spelling_of(const Json& box, const std::string& key,
                                    Complaints& complaints) {
  const auto complain = [&](const std::string& what, const std::string& right) {
    complaints.add(box.line, key, what, right);
    return std::nullopt;
  };
  if (box.kind != Json::Kind::Text) {
    complaints.add_unfit(box, key, kExamples);
    return std::nullopt;
  }
  const std::string_view text = box.text;
  if (const auto advice = address_advice(text))
    return complain("the address " + advice->problem,
                    advice->host.empty() || advice->port.empty()
                        ? kExamples
                        : fmt::format("\"{}{}\"", advice->host, advice->port));
  const std::string shown = base::shown(text);
  const std::size_t colon = text.rfind(':');
  const bool is_bare_ipv6 = !text.starts_with('[') && std::count(text.begin(), text.end(), ':') > 1;
  if (is_bare_ipv6) return complain(shown + " has no brackets", R"("[::1]:5000" or similar)");
  if (colon == text.npos || text.ends_with(']'))
    return complain(shown + " has no port", fmt::format("\"{}:5000\" or similar", shown));
  const auto port = base::read_integer(text.substr(colon + 1), 1, 65535);
  if (!port)
    return complain(fmt::format("\"{}\" is not a valid port", base::shown(text.substr(colon + 1))),
                    "1 to 65535");
  Spelling spelling{std::string(text.substr(0, colon)), static_cast<std::uint16_t>(*port)};
  for (char& each : spelling.host)
    if (each >= 'A' && each <= 'Z') each = static_cast<char>(each - 'A' + 'a');
  if (spelling.host.starts_with('[') && spelling.host.ends_with(']')) {
    spelling.in_brackets = true;
    spelling.host = spelling.host.substr(1, spelling.host.size() - 2);
  }
  if (!is_written_right(spelling)) return complain(shown + " has no host", kExamples);
  if (base::is_ambiguous_ipv4(spelling.host))
    return complain(shown + " is not a valid IPv4 address",
                    "four decimal numbers from 0 to 255 without leading zeros");
  return spelling;
}

/// Names of hosts do not end in a number (RFC 1123, section 2.1); IPv4 addresses do.
bool is_numeric(const Spelling& box) {
  const std::size_t last = box.host.rfind('.') + 1;  // npos + 1 is 0
  return box.in_brackets || box.host.find_first_not_of("0123456789", last) == box.host.npos;
}

std::string name_of(const std::string& host, std::uint16_t port) {
  return is_ipv6(host) ? fmt::format("[{}]:{}", host, port) : fmt::format("{}:{}", host, port);
}

bool is_usable(const std::optional<std::string>& address, const Spelling& spelling, int line,
               const std::string& key, Complaints& complaints) {
  if (!address)
    complaints.add(line, key, fmt::format("invalid host {}", base::shown(spelling.host)),
                   kExamples);
  else if (base::is_multicast_or_broadcast(*address))
    complaints.add(line, key, *address + " is not a unicast address", kExamples);
  else
    return true;
  return false;
}

}  // namespace

bool overlap(const std::string& x, const std::string& y) {
  const auto covers = [](const std::string& all, const std::string& one) {
    return all == one || all == kAll || (all == kAllIpv4 && !is_ipv6(one));
  };
  return covers(x, y) || covers(y, x);
}

std::string machine_of(const Box& box) {
  const std::string host = box.host.substr(0, box.host.find_last_not_of('.') + 1);
  return host == "localhost" || host == "::1" ? "127.0.0.1" : host;
}

bool is_wildcard(const Endpoint& endpoint) {
  return endpoint.host == kAllIpv4 || endpoint.host == kAll;
}

std::string address_text(const Endpoint& endpoint) {
  return name_of(endpoint.host, endpoint.port);
}

std::optional<Endpoint> read_endpoint(const Json& value, const std::string& key,
                                      const Resolve& resolve, Complaints& complaints) {
  const auto spelling = spelling_of(value, key, complaints);
  if (!spelling) return std::nullopt;
  const auto address = resolve(spelling->host);
  if (!is_usable(address, *spelling, value.line, key, complaints)) return std::nullopt;
  return Endpoint{*address, spelling->port};
}

const std::optional<std::string>& BoxReader::address_of(const std::string& host) {
  const auto known = addresses_.find(host);
  return known != addresses_.end() ? known->second
                                   : addresses_.emplace(host, resolve_(host)).first->second;
}

const BoxReader::Found* BoxReader::read(const Json& box, const std::string& agent,
                                        Complaints& complaints) {
  const auto spelling = spelling_of(box, "box", complaints);
  if (!spelling) return nullptr;
  const auto& address = address_of(spelling->host);
  if (!is_usable(address, *spelling, box.line, "box", complaints)) return nullptr;
  Found*& found = by_address_[{*address, spelling->port}];
  if (!found) {
    const std::string& host = is_numeric(*spelling) ? *address : spelling->host;
    found = &found_.emplace_back(
        Found{{name_of(host, spelling->port), *address, spelling->port}, 0, box.line, agent});
  }
  return found;
}

void BoxReader::check(std::span<const Listener> masters, std::vector<Mistake>& mistakes) const {
  if (found_.size() > base::kNodesMax) {
    mistakes.push_back({found_[base::kNodesMax].line,
                        {},
                        {},
                        fmt::format("there are {} boxes", found_.size()),
                        fmt::format("at most {}", base::kNodesMax)});
    return;
  }
  for (auto each = found_.begin(); each != found_.end(); ++each) {
    const auto complain = [&](const std::string& other) {
      mistakes.push_back({each->line, each->agent, "box",
                          fmt::format("{} conflicts with {}", each->box.name, other),
                          "another port"});
    };
    const auto collides = [&each](const Found& other) {
      return other.box.port == each->box.port && overlap(other.box.host, each->box.host);
    };
    if (const auto other = std::find_if(found_.begin(), each, collides); other != each)
      complain(fmt::format("box {} of line {}", other->box.name, other->line));
    for (const Listener& master : masters)
      if (master.port == each->box.port && overlap(master.host, each->box.host))
        complain("master port " + name_of(master.host, master.port));
  }
}

std::vector<Box> BoxReader::result() {
  std::vector<Found*> sorted;
  for (Found& each : found_) sorted.push_back(&each);
  std::sort(sorted.begin(), sorted.end(),
            [](const Found* x, const Found* y) { return x->box.name < y->box.name; });
  std::vector<Box> boxes;
  for (Found* each : sorted) {
    each->place = boxes.size();
    boxes.push_back(each->box);
  }
  return boxes;
}

}  // namespace ovid::config
