#include "platform/os/tcp_table.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <fstream>
#include <optional>
#include <sstream>
#include <string>

#include <arpa/inet.h>

namespace ovid::app {
namespace {

constexpr const char* kAllIpv4 = "0.0.0.0";
constexpr const char* kAll = "::";      // IPv4 too, unless the socket has refused that (ipv6(7))
constexpr std::size_t kWordDigits = 8;  // of 32 bits

std::optional<std::uint32_t> read_hex(std::string_view text) {
  std::uint32_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, 16);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

/// The kernel prints the bytes of an address as if they were a number of this machine.
std::optional<std::string> host_of(std::string_view digits) {
  std::array<std::uint32_t, 4> words{};
  const std::size_t count = digits.size() / kWordDigits;
  if (digits.size() % kWordDigits != 0 || (count != 1 && count != words.size()))
    return std::nullopt;
  for (std::size_t i = 0; i < count; ++i) {
    const auto word = read_hex(digits.substr(i * kWordDigits, kWordDigits));
    if (!word) return std::nullopt;
    words[i] = *word;
  }
  const bool is_ipv4 =
      count == 1 || (words[0] == 0 && words[1] == 0 && words[2] == htonl(0xffff));  // ::ffff:...
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (is_ipv4)
    inet_ntop(AF_INET, &words[count - 1], text.data(), text.size());
  else
    inet_ntop(AF_INET6, words.data(), text.data(), text.size());
  return text.data();
}

std::optional<net::Address> endpoint_in(std::string_view text) {
  const std::size_t colon = text.find(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const auto host = host_of(text.substr(0, colon));
  const auto port = read_hex(text.substr(colon + 1));
  if (!host || !port) return std::nullopt;
  return net::Address{*host, static_cast<int>(*port)};
}

TcpSocket::State state_of(const std::string& text) {
  if (text == "01") return TcpSocket::State::Connected;
  return text == "0A" ? TcpSocket::State::Listens : TcpSocket::State::Other;
}

}  // namespace

std::vector<TcpSocket> read_tcp_table(std::istream& lines) {
  std::vector<TcpSocket> table;
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string number, here, there, state, queues, timer, retries, timeout;
    TcpSocket socket;
    if (!(words >> number >> here >> there >> state >> queues >> timer >> retries >> socket.user >>
          timeout >> socket.inode))
      continue;
    const auto from = endpoint_in(here);
    const auto to = endpoint_in(there);
    if (!from || !to) continue;
    socket.here = *from;
    socket.there = *to;
    socket.state = state_of(state);
    table.push_back(socket);
  }
  return table;
}

const TcpSocket* listener_at(const std::vector<TcpSocket>& table, const net::Address& address) {
  const auto listens_at = [&](const std::string& host) {
    return std::find_if(table.begin(), table.end(), [&](const TcpSocket& each) {
      return each.state == TcpSocket::State::Listens &&
             each.here == net::Address{host, address.port};
    });
  };
  auto found = listens_at(address.host);
  if (found == table.end() && !address.is_ipv6()) found = listens_at(kAllIpv4);
  if (found == table.end()) found = listens_at(kAll);
  return found == table.end() ? nullptr : &*found;
}

std::vector<TcpSocket> tcp_sockets() {
  std::vector<TcpSocket> all;
  for (const char* path : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    std::ifstream file(path);
    const std::vector<TcpSocket> some = read_tcp_table(file);
    all.insert(all.end(), some.begin(), some.end());
  }
  return all;
}

}  // namespace ovid::app
