#include "runtime/server/options/address_options.hpp"

#include <algorithm>
#include <cctype>
#include <vector>

#include "core/base/ip_address.hpp"
#include "platform/os/host_address.hpp"
#include "platform/zeromq/resolver.hpp"
#include "replication/config/address_advice.hpp"

namespace ovid::app {
namespace {

std::optional<std::string> read_host_option(std::string_view text) {
  constexpr std::size_t kHostBytesMax = 253;  // RFC 1035, section 2.3.4
  const bool bracketed = text.starts_with('[') && text.ends_with(']');
  const std::string host(bracketed ? text.substr(1, text.size() - 2) : text);
  if (net::is_numeric_host(host)) return address_of(host);
  const auto in_name = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_';
  };
  if (bracketed || host.size() > kHostBytesMax || !std::ranges::all_of(host, in_name) ||
      host.starts_with('-') || host.find_first_not_of("0123456789.") == std::string::npos ||
      base::is_ambiguous_ipv4(host))
    return std::nullopt;
  return host;
}

std::string unicast_host(const std::string& option, const std::string& text) {
  refuse_url(option, text, false);
  const auto host = read_host_option(text);
  if (!host) refuse(option, text, "is not a host name or an IP address");
  if (net::is_numeric_host(*host) && base::is_multicast_or_broadcast(*host))
    refuse(option, text, "is not a unicast address");
  return *host;
}

}  // namespace

std::optional<net::Address> read_host_and_port(std::string_view text) {
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos || (!text.starts_with('[') && text.find(':') != colon))
    return std::nullopt;
  const auto host = read_host_option(text.substr(0, colon));
  const auto port = base::read_integer(text.substr(colon + 1), 1, 65535);
  if (!host || !port) return std::nullopt;
  return net::Address{*host, *port};
}

void refuse_url(const std::string& option, const std::string& text, bool takes_port) {
  const auto advice = config::address_advice(text);
  if (!advice) return;
  const std::string meant = advice->host + (takes_port ? advice->port : "");
  refuse(option, text, advice->problem + (advice->host.empty() ? "" : "; expected " + meant));
}

Take take_ipv4_address(std::string& host) {
  return [&host](const std::string& option, const std::vector<std::string>& texts) {
    for (const std::string& text : texts) {
      refuse_url(option, text, false);
      if (!net::is_numeric_host(text) || net::Address{text}.is_ipv6())
        refuse(option, text, "is not an IPv4 address");
    }
    take_host(host)(option, texts);
  };
}

Take take_host(std::string& host) {
  return [&host](const std::string& option, const std::vector<std::string>& texts) {
    take_text(host)(option, texts);
    host = unicast_host(option, host);
  };
}

Take take_listen_address(std::optional<net::Address>& address) {
  return [&address](const std::string& option, const std::vector<std::string>& texts) {
    std::string text;
    take_text(text)(option, texts);
    refuse_url(option, text, true);
    const net::Address given = read_host_and_port(text).value_or(net::Address{text});
    address = {unicast_host(option, given.host), given.port};
  };
}

}  // namespace ovid::app
