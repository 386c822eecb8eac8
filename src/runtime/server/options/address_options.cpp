#include "runtime/server/options/address_options.hpp"

#include <vector>

#include "core/base/ip_address.hpp"
#include "platform/zeromq/resolver.hpp"
#include "replication/config/address_advice.hpp"

namespace ovid::app {
namespace {

std::string unicast_host(const std::string& option, const std::string& text) {
  refuse_url(option, text, false);
  const auto host = net::read_host(text);
  if (!host) refuse(option, text, "is not a host name or an IP address");
  if (net::is_numeric_host(*host) && base::is_multicast_or_broadcast(*host))
    refuse(option, text, "is not a unicast address");
  return *host;
}

}  // namespace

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
    const net::Address given = net::read_host_and_port(text).value_or(net::Address{text});
    address = {unicast_host(option, given.host), given.port};
  };
}

}  // namespace ovid::app
