#include "app/os/host_address.hpp"

#include <memory>

#include <netdb.h>
#include <sys/socket.h>

#include "core/base/ip_address.hpp"

namespace ovid::app {
namespace {

constexpr const char* kIpv4InIpv6 = "::ffff:";  // RFC 4291, section 2.5.5.2

std::optional<std::string> address_in_family(const std::string& host, int family) {
  addrinfo wanted{};
  wanted.ai_family = family;
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), nullptr, &wanted, &found) != 0) return std::nullopt;
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, freeaddrinfo);
  char text[NI_MAXHOST];
  if (getnameinfo(found->ai_addr, found->ai_addrlen, text, sizeof text, nullptr, 0,
                  NI_NUMERICHOST) != 0)
    return std::nullopt;
  return text;
}

}  // namespace

std::optional<std::string> address_of(const std::string& host) {
  if (base::is_ambiguous_ipv4(host)) return std::nullopt;
  if (auto ipv4 = address_in_family(host, AF_INET)) return ipv4;
  auto ipv6 = address_in_family(host, AF_INET6);
  const std::string prefix = kIpv4InIpv6;
  const bool is_ipv4 = ipv6 && ipv6->starts_with(prefix) && ipv6->find('.') != ipv6->npos;
  return is_ipv4 ? ipv6->substr(prefix.size()) : ipv6;
}

}  // namespace ovid::app
