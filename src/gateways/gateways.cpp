#include "gateways/gateways.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/socket.h>

#include "gateways/resp_gateway.hpp"
#include "gateways/zmq_gateway.hpp"

namespace ovid::gateways {
namespace {

constexpr std::size_t kPasswordBytesMax = 1024;
constexpr std::chrono::seconds kListenLookupTimeout{10};

std::string read_password(const std::filesystem::path& path) {
  const disk::Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  std::array<char, kPasswordBytesMax + 1> bytes{};
  const ssize_t count = file ? ::read(file.number(), bytes.data(), bytes.size()) : -1;
  if (count < 0)
    throw base::CannotStart(
        fmt::format("cannot read password file {}: {}", path.string(), std::strerror(errno)));
  const std::string_view text(bytes.data(), static_cast<std::size_t>(count));
  const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
  if (line.empty() || line.size() > kPasswordBytesMax)
    throw base::CannotStart(fmt::format("the first line of {} must be a password of 1 to {} bytes",
                                        path.string(), kPasswordBytesMax));
  return std::string(line);
}

}  // namespace

Gateways::Gateways(Settings settings)
    : settings_(std::move(settings)), connections_left_(settings_.connections_max) {}

Gateways::~Gateways() {
  for (const auto& [name, running] : running_) settings_.loop.remove(*running.source);
}

bool Gateways::is_current(const config::Gateway& running) const {
  const config::Gateway& wanted = wanted_.at(running.name);
  return running.protocol == wanted.protocol && running.to == wanted.to &&
         running.requires_keys() == wanted.requires_keys() &&
         running.password_file == wanted.password_file &&
         running.listen.at(settings_.box) == wanted.listen.at(settings_.box);
}

void Gateways::close_if(const std::function<bool(const config::Gateway&)>& condition) {
  std::erase_if(running_, [&](const auto& each) {
    const bool closes = condition(each.second.gateway);
    if (closes) settings_.loop.remove(*each.second.source);
    return closes;
  });
}

std::vector<std::string> Gateways::configure(const std::vector<config::Gateway>& gateways) {
  wanted_.clear();
  for (const config::Gateway& gateway : gateways)
    if (gateway.listen.contains(settings_.box)) wanted_.emplace(gateway.name, gateway);
  close_if([this](const config::Gateway& old) { return !wanted_.contains(old.name); });
  resolved_ = resolver_.take();
  std::vector<std::string> errors;
  for (const auto& [name, gateway] : wanted_) {
    try {
      update(gateway);
    } catch (const std::exception& error) {
      errors.push_back(
          fmt::format("gateway {}: {}{}", name, error.what(),
                      running_.contains(name) ? "; its previous settings remain in force" : ""));
    }
  }
  starting_ = false;
  return errors;
}

void Gateways::update(const config::Gateway& gateway) {
  if (gateway.requires_keys())
    settings_.loop.authenticator().allow("gateway " + gateway.name, gateway.keys);
  if (running_.contains(gateway.name) && is_current(running_.at(gateway.name).gateway)) return;
  Running opened{gateway, open(gateway)};
  close_if([&](const config::Gateway& old) { return old.name == gateway.name; });
  settings_.loop.add(*opened.source);
  running_.emplace(gateway.name, std::move(opened));
}

net::Address Gateways::address_of(const config::Gateway& gateway) {
  const auto& [host, port] = gateway.listen.at(settings_.box);
  if (net::is_numeric_host(host)) return {host, port};
  if (starting_) resolved_[host] = net::resolve(host, kListenLookupTimeout);
  const std::vector<std::string>& addresses = resolved_[host].addresses;
  if (addresses.empty()) {
    resolver_.look_up(host);
    throw base::CannotStart(fmt::format("{} has not resolved to an address", host));
  }
  const auto external = std::ranges::find_if_not(addresses, net::is_loopback_host);
  if (external != addresses.end()) return {*external, port};
  settings_.loop.authenticator().warn(
      fmt::format("gateway {}: {} resolves to {}, which other hosts cannot reach; set `listen` to "
                  "0.0.0.0:{} or correct /etc/hosts",
                  gateway.name, host, addresses.front(), port));
  return {addresses.front(), port};
}

std::unique_ptr<net::Source> Gateways::open(const config::Gateway& gateway) {
  const net::Address address = address_of(gateway);
  RespServer server{.box = settings_.box, .agent = gateway.to};
  if (!gateway.password_file.empty())
    server.password = read_password(settings_.directory / gateway.password_file);
  // An outdated gateway gives up its port only after everything else has been checked.
  if (!disk::Descriptor(net::listen_at({address.host, 0}, 1, 0)))
    net::cannot_bind(address, "TCP", errno);
  close_if([&](const config::Gateway& old) {
    return old.listen.at(settings_.box).port == address.port && !is_current(old);
  });
  net::Authenticator& authenticator = settings_.loop.authenticator();
  if (gateway.protocol == "zmq")
    return std::make_unique<ZmqGateway>(settings_.context, gateway, address, settings_.calls,
                                        authenticator);
  disk::Descriptor listener(net::listen_at(address, SOMAXCONN, 0));
  if (!listener) net::cannot_bind(address, "TCP", errno);
  const auto warn = [&authenticator, name = gateway.name](const std::string& text) {
    authenticator.warn(fmt::format("gateway {}: {}", name, text));
  };
  return std::make_unique<RespGateway>(std::move(listener), std::move(server), settings_.calls,
                                       connections_left_, warn);
}

}  // namespace ovid::gateways
