#pragma once
// Checks on IP addresses in text form, shared by the command line and configurations.

#include <algorithm>
#include <string_view>

#include "core/base/numbers.hpp"

namespace ovid::base {

/// True for a numeric host that is not four decimal octets. Resolvers accept octal, hexadecimal and
/// short forms (inet_aton(3)), which turns a typo into another address: 127.0.0.010 into 127.0.0.8,
/// 10.9.1 into 10.9.0.1. Leading zeros pass where both readings agree, as in 127.000.000.001.
inline bool is_ambiguous_ipv4(std::string_view host) {
  int parts = 0;
  bool all_decimal = true;
  for (std::size_t begin = 0, end = 0; begin <= host.size(); begin = end + 1, ++parts) {
    end = std::min(host.find('.', begin), host.size());
    const std::string_view part = host.substr(begin, end - begin);
    const bool is_hex = part.starts_with("0x") || part.starts_with("0X");
    const std::string_view digits = is_hex ? "0123456789abcdefABCDEF" : "0123456789";
    if (part.find_first_not_of(digits, is_hex ? 2 : 0) != std::string_view::npos) return false;
    all_decimal = all_decimal && read_integer(part, 0, part.starts_with('0') ? 7 : 255);
  }
  return parts != 4 || !all_decimal;
}

/// Linux lets a TCP socket bind to such an IPv4 address, but nothing can connect to it. `address`
/// is IPv4 or IPv6 as inet_ntop(3) writes it.
inline bool is_multicast_or_broadcast(std::string_view address) {
  return address == "255.255.255.255" || (address.starts_with("ff") && address.find(':') == 4) ||
         read_integer(address.substr(0, address.find('.')), 224, 239);
}

}  // namespace ovid::base
