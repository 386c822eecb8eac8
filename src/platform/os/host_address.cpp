#include "platform/os/host_address.hpp"

#include <chrono>

#include "platform/zeromq/resolver.hpp"

namespace ovid::app {

std::optional<std::string> address_of(const std::string& host) {
  const net::Resolution result = net::resolve(host, std::chrono::seconds(6));
  if (result.addresses.empty()) return std::nullopt;
  return result.addresses.front();
}

}  // namespace ovid::app
