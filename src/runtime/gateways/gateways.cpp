#include "runtime/gateways/gateways.hpp"

#include <algorithm>
#include <cerrno>
#include <utility>

#include <fmt/format.h>
#include <sys/socket.h>

#include "platform/zeromq/now.hpp"
#include "replication/cluster/layout/layout.hpp"
#include "runtime/gateways/protocol/resp_server.hpp"
#include "runtime/gateways/tcp_gateway.hpp"
#include "runtime/gateways/zmq_gateway.hpp"

namespace ovid::gateways {
namespace {

constexpr std::chrono::seconds kListenLookupTimeout{10};
/// Files are read once they have not changed for this long. Half of a password is a password too,
/// and a certificate and its key are not replaced in the same instant.
constexpr std::chrono::milliseconds kFilesSettleTime{900};

}  // namespace

Gateways::Gateways(Settings settings)
    : settings_(std::move(settings)),
      connections_max_(net::connections_for_clients(cluster::kBoxesMax)) {}

Gateways::~Gateways() {
  for (Gateway* const source : sources()) settings_.loop.remove(*source);
}

std::vector<Gateway*> Gateways::sources() const {
  std::vector<Gateway*> all;
  for (const auto& [name, running] : running_) all.push_back(running.source.get());
  for (const Running& each : replaced_) all.push_back(each.source.get());
  return all;
}

void Gateways::show_members(const std::function<Sentinel::View(const config::Gateway&)>& view_of) {
  for (const auto& [name, running] : running_)
    if (running.gateway.protocol != "zmq") running.source->show_members(view_of(wanted_.at(name)));
}

std::vector<std::string> Gateways::certificate_warnings() const {
  std::vector<std::string> warnings;
  for (const auto& [name, running] : running_)
    for (const Validity& file : running.certificates)
      if (const std::string text = file.warning(Validity::now()); !text.empty())
        warnings.push_back(fmt::format("gateway {}: {}", name, text));
  return warnings;
}

std::int64_t Gateways::earliest(Validity::Time Validity::*time) const {
  std::optional<Validity::Time> first;
  for (const auto& [name, running] : running_)
    for (const Validity& file : running.certificates)
      first = std::min(first.value_or(file.*time), file.*time);
  return first ? first->time_since_epoch().count() : 0;
}

std::map<std::string, std::string> Gateways::unusable() const {
  std::map<std::string, std::string> names = closed_;
  const Validity::Time now = Validity::now();
  for (const auto& [name, running] : running_)
    for (const Validity& file : running.certificates)
      if (!file.includes(now)) names[fmt::format("gateway {}: {}", name, file.warning(now))] = name;
  return names;
}

std::map<std::string, entities::ReplyCounts> Gateways::http_replies() const {
  std::map<std::string, entities::ReplyCounts> open;
  for (const auto& [name, running] : running_)
    if (running.gateway.protocol == "http") open.emplace(name, http_replies_.at(name));
  return open;
}

void Gateways::drain() {
  for (const auto& [name, running] : running_) running.source->drain();
}

void Gateways::shut_down() {
  for (const auto& [name, running] : running_) running.source->shut_down();
}

bool Gateways::has_requests() const {
  return std::ranges::any_of(sources(), &Gateway::has_requests);
}

bool Gateways::is_delivering(base::Time now) {
  bool any = false;
  for (Gateway* const source : sources()) any |= source->is_delivering(now);
  return any;
}

void Gateways::stop_reading() {
  for (const auto& [name, running] : running_) running.source->stop_reading();
}

bool Gateways::is_current(const config::Gateway& running) const {
  const config::Gateway& wanted = wanted_.at(running.name);
  return running.protocol == wanted.protocol && running.to == wanted.to &&
         running.requires_keys() == wanted.requires_keys() &&
         running.server_key == wanted.server_key &&
         running.splits_commands == wanted.splits_commands &&
         running.listen.at(settings_.box) == wanted.listen.at(settings_.box);
}

void Gateways::close_if(const std::function<bool(const config::Gateway&)>& condition) {
  std::erase_if(running_, [&](const auto& each) {
    const bool closes = condition(each.second.gateway);
    if (closes) settings_.loop.remove(*each.second.source);
    return closes;
  });
}

void Gateways::replace_if(const std::function<bool(const config::Gateway&)>& condition) {
  for (auto each = running_.begin(); each != running_.end();)
    if (condition(each->second.gateway) && each->second.source->retire(net::now()))
      replaced_.push_back(std::move(running_.extract(each++).mapped()));
    else
      ++each;
  close_if(condition);
}

std::vector<std::string> Gateways::configure(const std::vector<config::Gateway>& gateways) {
  wanted_.clear();
  for (const config::Gateway& gateway : gateways)
    if (gateway.listen.contains(settings_.box)) wanted_.emplace(gateway.name, gateway);
  close_if([this](const config::Gateway& old) { return !wanted_.contains(old.name); });
  std::erase_if(replaced_, [this](const Running& old) {
    const bool ends = !wanted_.contains(old.gateway.name) ||
                      (!old.source->has_requests() && !old.source->is_delivering(net::now()));
    if (ends) settings_.loop.remove(*old.source);
    return ends;
  });
  resolved_ = resolver_.take();
  std::vector<std::string> errors;
  closed_.clear();
  for (const auto& [name, gateway] : wanted_) {
    try {
      update(gateway);
    } catch (const std::exception& error) {
      errors.push_back(
          fmt::format("gateway {}: {}{}", name, error.what(),
                      running_.contains(name) ? "; its previous settings remain in force" : ""));
      if (!running_.contains(name)) closed_[errors.back()] = name;
    }
  }
  starting_ = false;
  return errors;
}

void Gateways::update(const config::Gateway& gateway) {
  if (gateway.requires_keys())
    settings_.loop.authenticator().allow("gateway " + gateway.name, gateway.keys);
  if (running_.contains(gateway.name) && is_current(running_.at(gateway.name).gateway))
    return renew(running_.at(gateway.name), gateway);
  const net::Address address = address_of(gateway);
  const std::string stamp = settings_.stamp(gateway);
  const Secrets secrets = read_secrets(gateway);
  Running opened{gateway, open(gateway, address, secrets), secrets.tls.periods, stamp};
  replace_if([&](const config::Gateway& old) { return old.name == gateway.name; });
  settings_.loop.add(*opened.source);
  running_.emplace(gateway.name, std::move(opened));
}

/// Settings that have been applied take effect at once, because `ovid apply` waits for that.
void Gateways::renew(Running& running, const config::Gateway& gateway) {
  const base::Time now = net::now();
  const std::string stamp = settings_.stamp(gateway);
  if (std::exchange(running.seen_stamp, stamp) != stamp) running.seen_at = now;
  if (stamp != running.stamp) {
    const bool is_rewritten = gateway == running.gateway;
    if (is_rewritten && now < running.seen_at + kFilesSettleTime) return;
    const Secrets secrets = read_secrets(gateway);
    if (is_rewritten && settings_.stamp(gateway) != stamp) return;
    running.source->renew(secrets.passwords, secrets.tls.context, now);
    running.certificates = secrets.tls.periods;
    running.stamp = stamp;
    if (is_rewritten)
      settings_.log(fmt::format("gateway {}: reloaded its changed files", gateway.name));
  }
  running.gateway = gateway;
}

Secrets Gateways::read_secrets(const config::Gateway& gateway) const {
  Secrets secrets = settings_.secrets(gateway);
  refuse_invalid_replacement(gateway.name, secrets.tls);
  for (const std::string& text : secrets.warnings)
    settings_.loop.authenticator().warn(fmt::format("gateway {}: {}", gateway.name, text));
  return secrets;
}

/// A gateway that works is not given up for one that clients cannot connect to. Any other opens
/// with such a certificate, because its clients may not verify it, or the clock may be wrong.
void Gateways::refuse_invalid_replacement(const std::string& name, const Tls& tls) const {
  const Validity::Time now = Validity::now();
  const auto is_valid = [now](const Validity& period) { return period.includes(now); };
  const auto invalid = std::ranges::find_if_not(tls.periods, is_valid);
  if (invalid != tls.periods.end() && running_.contains(name) &&
      std::ranges::all_of(running_.at(name).certificates, is_valid))
    throw base::CannotStart(invalid->warning(now));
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

std::unique_ptr<Gateway> Gateways::open(const config::Gateway& gateway, const net::Address& address,
                                        const Secrets& secrets) {
  if (gateway.protocol == "http" && !http::is_supported())
    throw base::CannotStart("this build has no HTTP gateway; install Boost's headers and rebuild");
  settings_.loop.authenticator().set_server_key("gateway " + gateway.name, secrets.server_key);
  // An outdated gateway gives up its port only after everything else has been checked.
  if (!disk::Descriptor(net::listen_at({address.host, 0}, 1, 0)))
    net::cannot_bind(address, "TCP", errno);
  replace_if([&](const config::Gateway& old) {
    return old.listen.at(settings_.box).port == address.port && !is_current(old);
  });
  net::Authenticator& authenticator = settings_.loop.authenticator();
  if (gateway.protocol == "zmq")
    return std::make_unique<ZmqGateway>(settings_.context, gateway, address, settings_.calls,
                                        authenticator, settings_.loop.client_limit());
  disk::Descriptor listener(net::listen_at(address, SOMAXCONN, 0));
  if (!listener) net::cannot_bind(address, "TCP", errno);
  const auto warn = [&authenticator, name = gateway.name](const std::string& text) {
    authenticator.warn(fmt::format("gateway {}: {}", name, text));
  };
  return std::make_unique<TcpGateway>(std::move(listener), server_for(gateway, secrets),
                                      settings_.loop.client_limit(), warn, secrets.tls.context);
}

std::unique_ptr<StreamServer> Gateways::server_for(const config::Gateway& gateway,
                                                   const Secrets& secrets) {
  const config::Endpoint& own = gateway.listen.at(settings_.box);
  if (gateway.protocol == "http")
    return std::make_unique<http::Server>(
        settings_.calls,
        http::Server::Settings{
            .box = settings_.box,
            .agent = gateway.to,
            .code = std::bind_front(settings_.code, gateway.to),
            .access = {secrets.passwords, {own.host, settings_.host}},
            .unix_time = [] { return std::chrono::system_clock::now().time_since_epoch(); },
            .meter = std::bind_front(settings_.meter, gateway.to),
            .replies = &http_replies_[gateway.name],
            .not_yet_status = [this,
                               name = gateway.name] { return wanted_.at(name).not_yet_status; }});
  return std::make_unique<RespServer>(
      settings_.calls, RespServer::Settings{.box = settings_.box,
                                            .agent = gateway.to,
                                            .gateway = gateway.name,
                                            .passwords = secrets.passwords,
                                            .splits_commands = gateway.splits_commands,
                                            .port = own.port,
                                            .connections_max = connections_max_});
}

}  // namespace ovid::gateways
