#include "replication/config/address_advice.hpp"

#include <algorithm>
#include <array>

#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"

namespace ovid::config {

std::optional<AddressAdvice> address_advice(std::string_view text) {
  constexpr std::array<std::string_view, 8> kOtherTransports{
      "ipc:/", "inproc:/", "unix:/", "redis+unix:/", "udp:/", "pgm:/", "epgm:/", "/"};
  if (std::ranges::any_of(kOtherTransports, [text](auto each) { return text.starts_with(each); }))
    return AddressAdvice{"must be a TCP address"};
  AddressAdvice advice;
  if (const std::size_t scheme = text.find("://"); scheme != std::string_view::npos) {
    advice.problem = "must not start with " + base::shown(text.substr(0, scheme + 3));
    text.remove_prefix(scheme + 3);
    text.remove_prefix(text.rfind('@') + 1);  // npos + 1 is 0
    text = text.substr(0, text.find_first_of("/?"));
  } else if (text == "*" || text.starts_with("*:")) {
    advice.problem = "must not have * as its host";
  } else {
    return std::nullopt;
  }
  const std::size_t colon = text.ends_with(']') ? std::string_view::npos : text.rfind(':');
  const std::string_view host = text.substr(0, colon);
  advice.host = host == "*" ? "0.0.0.0" : base::shown(host);
  if (colon != std::string_view::npos && base::read_integer(text.substr(colon + 1), 1, 65535))
    advice.port = text.substr(colon);
  return advice;
}

}  // namespace ovid::config
