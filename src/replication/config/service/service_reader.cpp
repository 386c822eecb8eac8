#include "replication/config/service/service_reader.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "core/base/shown.hpp"
#include "replication/cluster/layout/layout.hpp"
#include "replication/config/address_advice.hpp"
#include "replication/config/box_reader.hpp"
#include "replication/config/service/agent_section.hpp"
#include "replication/config/service/environment_section.hpp"
#include "replication/config/service/misplaced_keys.hpp"
#include "replication/config/service/section.hpp"
#include "replication/config/service/toml.hpp"
#include "replication/config/topology.hpp"

namespace ovid::config {
namespace {

constexpr const char* kKeySyntax = "a public key of 40 Z85 characters, as `ovid keys` writes it";
constexpr std::size_t kPasswordFilesMax = 8;
constexpr const char* kNotYetSyntax = "202, or an unused status from 400 to 499, such as 425";
/// An HTTP gateway sends these for other problems, so a client could not tell them from `NotYet`.
constexpr std::array kOtherClientErrors{400, 401, 403, 404, 405, 408, 409,
                                        413, 414, 415, 417, 422, 431};

bool is_path(const Json& value) {
  return value.kind == Json::Kind::Text && !value.text.empty() &&
         value.text.find('\0') == std::string::npos;
}

/// With `bind`, equal hosts may be forwarded ports of different machines.
bool share_a_machine(const Box& x, const Box& y) {
  const auto is_local = [](const Box& box) {
    return box.host.starts_with("127.") || box.host == "::1";
  };
  return x.name == y.name ||
         (!x.bind && !y.bind && (x.host == y.host || (is_local(x) && is_local(y))));
}

std::string a_gateway(const Gateway& gateway) {
  return fmt::format("{} {} gateway", gateway.protocol == "http" ? "an" : "a", gateway.protocol);
}

/// False for an invalid protocol, which has an error of its own.
bool lacks_redis_settings(const Gateway& gateway) {
  return gateway.protocol == "zmq" || gateway.protocol == "http";
}

void reject_redis_setting(const Section& section, const Gateway& gateway, const std::string& key,
                          const char* reason) {
  section.reject(key, fmt::format("{} {}", a_gateway(gateway), reason),
                 gateway.protocol == "http" ? "no " + key : R"(protocol = "resp")");
}

class ServiceReader {
 public:
  ServiceReader(const ServiceTypes* types, const Resolve& resolve,
                std::span<const Listener> masters)
      : types_(types), resolve_(resolve), masters_(masters) {}

  std::variant<Configuration, std::vector<Mistake>> read(const Json& root, std::string_view text) {
    const Section file(root, "",
                       {"name", "security", "operators", "observers", "secrets", "boxes", "agents",
                        "gateways", "environment", "deploy"},
                       complaints_);
    service_.text = text.substr(text.starts_with("\xef\xbb\xbf") ? 3 : 0);  // byte order mark
    if (const Json* name = file.require("name", R"(name = "<service>" before the first table)")) {
      service_.name = name->text;
      if (name->kind == Json::Kind::Text)
        check_name(name->text, name->line, "name", complaints_);
      else
        complaints_.add_unfit(*name, "name", "a string");
    }
    if (file.find("security")) service_.security = file.choice("security", {"curve", "none"});
    service_.operator_keys = read_keys(file.find("operators"), "operators", key_owners_);
    service_.has_operator_list = file.find("operators") != nullptr;
    service_.observer_keys = read_keys(file.find("observers"), "observers", key_owners_);
    read_environment(file, service_, complaints_);
    read_deploy_settings(file, service_.deploy, complaints_);
    if (const Json* boxes = file.table("boxes")) {
      if (boxes->items.empty() || boxes->items.size() > cluster::kBoxesMax)
        file.reject("boxes", fmt::format("there are {} boxes", boxes->items.size()),
                    fmt::format(R"(1 to {}, such as a = "127.0.0.1:5101" under [boxes])",
                                cluster::kBoxesMax));
      for (const Json& box : boxes->items) read_box(box);
    }
    const auto read_gateways = [&] {
      if (const Json* gateways = file.table("gateways"))
        for (const Json& gateway : gateways->items) read_gateway(gateway);
    };
    if (const Json* agents = file.table("agents")) {
      if (agents->items.empty())
        file.reject("agents", "there are no agents", "at least one table [agents.NAME]");
      read_agents(*agents, types_, box_names_, service_, mistakes_, read_gateways);
    } else {
      read_gateways();
    }
    if (mistakes_.empty()) return std::move(service_);
    return std::move(mistakes_);
  }

 private:
  /// Where each public key first occurs.
  using KeyOwners = std::map<std::string, std::string>;

  struct Socket {
    std::size_t box = 0;
    Endpoint endpoint;
    std::string key;
    int line = 0;
  };

  /// An invalid key is not quoted, in case it is a mistyped secret.
  std::vector<std::string> read_keys(const Json* value, const std::string& key, KeyOwners& owners) {
    std::vector<std::string> keys;
    if (!value) return keys;
    for (const Json* each : strings_in(*value, key, kKeySyntax, complaints_)) {
      if (!is_public_key(each->text))
        complaints_.add(each->line, key, "invalid key", kKeySyntax);
      else if (const auto [first, is_new] = owners.emplace(each->text, key); !is_new)
        complaints_.add(each->line, key, "the key is already in " + base::shown(first->second),
                        "each key once");
      keys.push_back(each->text);
    }
    return keys;
  }

  void read_box(const Json& value) {
    const std::string key = "boxes." + value.key;
    check_name(value.key, value.line, "boxes", complaints_);
    Box box{.name = box_names_.emplace_back(value.key), .host = {}};
    if (value.kind == Json::Kind::Object) {
      const Section section(value, key + ".", {"address", "bind", "key", "zone"}, complaints_);
      if (const Json* address = section.require("address", R"("host:port")"))
        read_address(*address, key + ".address", box);
      if (const Json* bind = section.find("bind"))
        box.bind = read_endpoint(with_port(*bind, box.port), key + ".bind", resolve_, complaints_);
      box.zone = section.name("zone");
      box.keys = read_keys(section.find("key"), key + ".key", key_owners_);
      if (box.keys.size() > 2)
        section.reject("key", "too many keys", "one, or two while one is being replaced");
    } else {
      read_address(value, key, box);
    }
    service_.boxes.push_back(box);
    if (box.port != 0)
      listen({service_.boxes.size() - 1, box.bind.value_or(Endpoint{box.host, box.port}), key,
              value.line});
  }

  static Json with_port(Json bind, std::uint16_t port) {
    const std::size_t colon = bind.text.rfind(':');
    const bool has_port = colon != std::string::npos && !bind.text.ends_with(']') &&
                          bind.text.compare(colon, 3, "://") != 0;
    if (bind.kind == Json::Kind::Text && !has_port)
      bind.text += fmt::format(":{}", std::max<int>(port, 1));
    return bind;
  }

  /// Leaves the port 0 after an error.
  void read_address(const Json& value, const std::string& key, Box& box) {
    const auto reject_wildcard = [&](const std::string& text) {
      complaints_.add(value.line, key, "peers cannot connect to " + text,
                      R"({ address = "<host>:<port>", bind = "0.0.0.0" })");
    };
    if (const auto advice = address_advice(value.text); advice && advice->host == "0.0.0.0")
      return reject_wildcard("all interfaces, and the address " + advice->problem);
    const auto address = read_endpoint(value, key, resolve_, complaints_);
    if (!address) return;
    if (is_wildcard(*address)) return reject_wildcard(address_text(*address));
    for (const Box& other : service_.boxes)
      if (Endpoint{other.host, other.port} == *address)
        return complaints_.add(value.line, key,
                               fmt::format("box {} has the same address", base::shown(other.name)),
                               "another host or port");
    box.host = address->host;
    box.port = address->port;
  }

  void listen(const Socket& socket) {
    const auto collides = [&](const auto& other) {
      return other.port == socket.endpoint.port && overlap(other.host, socket.endpoint.host);
    };
    const auto conflict = [&](const std::string& other) {
      complaints_.add(socket.line, socket.key,
                      address_text(socket.endpoint) + " conflicts with " + other, "another port");
    };
    for (const Socket& other : sockets_)
      if (collides(other.endpoint) &&
          share_a_machine(service_.boxes[other.box], service_.boxes[socket.box]))
        return conflict(fmt::format("{} of line {}", base::shown(other.key), other.line));
    for (const Listener& master : masters_)
      if (collides(master)) conflict("master port " + address_text({master.host, master.port}));
    sockets_.push_back(socket);
  }

  void read_gateway(const Json& table) {
    const std::string key = "gateways." + table.key;
    check_name(table.key, table.line, "gateways", complaints_);
    if (table.kind != Json::Kind::Object)
      return complaints_.add_unfit(table, key, "a table: [gateways.NAME]");
    const Section section(
        table, key + ".",
        {"protocol", "to", "listen", "keys", "server_key", "password_file", "cross_slot",
         "announce", "tls_cert_file", "tls_key_file", "tls_client_ca_file", "not_yet_status"},
        complaints_);
    Gateway& gateway = service_.gateways.emplace_back();
    gateway.name = table.key;
    gateway.protocol = section.choice("protocol", {"resp", "zmq", "http"});
    read_destination(section, gateway);
    if (const Json* addresses = section.table("listen")) {
      if (addresses->items.empty())
        section.reject("listen", "no addresses", R"({ <box> = "host:port" })");
      for (const Json& each : addresses->items)
        read_listener(each, fmt::format("{}.listen.{}", key, each.key), gateway);
    }
    KeyOwners clients;
    gateway.keys = read_keys(section.find("keys"), key + ".keys", clients);
    gateway.has_key_list = section.find("keys") != nullptr;
    const bool has_password = gateway.protocol == "resp" || gateway.protocol == "http";
    if (gateway.has_key_list && has_password)
      section.reject("keys", a_gateway(gateway) + " has no keys", "password_file");
    if (const Json* server_key = section.find("server_key")) {
      const auto keys = read_keys(server_key, key + ".server_key", key_owners_);
      if (has_password)
        section.reject("server_key", a_gateway(gateway) + " has no keys", "password_file");
      else if (server_key->kind == Json::Kind::List)
        complaints_.add_unfit(*server_key, key + ".server_key", kKeySyntax);
      else if (!gateway.has_key_list)
        section.reject("server_key", "the gateway has no `keys`, so it would not use CURVE",
                       "the keys of its clients, or keys = [] to admit nobody");
      else if (!keys.empty())
        gateway.server_key = keys.front();
    }
    read_files(section, key, gateway);
    read_announced(section, key, gateway);
    read_not_yet_status(section, key, gateway);
    if (section.find("cross_slot") && lacks_redis_settings(gateway))
      reject_redis_setting(section, gateway, "cross_slot", "does not split requests");
    else if (section.find("cross_slot"))
      gateway.splits_commands = section.choice("cross_slot", {"refuse", "split"}) == "split";
  }

  void read_files(const Section& section, const std::string& key, Gateway& gateway) {
    for (const auto& [name, path] : kGatewayFiles) {
      const Json* const file = section.find(name);
      if (!file) continue;
      const bool is_tls = path != &Gateway::password_file;
      gateway.*path = file->text;
      if (gateway.protocol == "zmq")
        section.reject(name, is_tls ? "a zmq gateway has no TLS" : "a zmq gateway has no password",
                       "keys");
      else if (!is_tls && file->kind == Json::Kind::List)
        read_password_files(*file, key + "." + name, gateway);
      else if (!is_path(*file))
        complaints_.add_unfit(*file, key + "." + name, "a path");
      else if (is_tls && !(section.find("tls_cert_file") && section.find("tls_key_file")))
        section.reject(name, "TLS needs a certificate and its key",
                       "both tls_cert_file and tls_key_file");
    }
  }

  void read_password_files(const Json& list, const std::string& key, Gateway& gateway) {
    if (list.items.empty() || list.items.size() > kPasswordFilesMax)
      return complaints_.add(list.line, key, fmt::format("there are {} files", list.items.size()),
                             fmt::format("1 to {}", kPasswordFilesMax));
    for (const Json& file : list.items)
      if (!is_path(file))
        complaints_.add_unfit(file, key, "a path");
      else if (gateway.password_file.empty())
        gateway.password_file = file.text;
      else
        gateway.other_password_files.push_back(file.text);
  }

  void read_not_yet_status(const Section& section, const std::string& key, Gateway& gateway) {
    const Json* const value = section.find("not_yet_status");
    if (!value) return;
    const std::int64_t status = value->whole.value_or(0);
    if (gateway.protocol == "resp" || gateway.protocol == "zmq")
      section.reject("not_yet_status", a_gateway(gateway) + " has no HTTP statuses",
                     "no not_yet_status");
    else if (status != gateway.not_yet_status && (status < 400 || status > 499))
      complaints_.add_unfit(*value, key + ".not_yet_status", kNotYetSyntax);
    else if (std::ranges::count(kOtherClientErrors, status) > 0)
      section.reject("not_yet_status", fmt::format("status {} has another meaning", status),
                     kNotYetSyntax);
    else
      gateway.not_yet_status = static_cast<int>(status);
  }

  void read_announced(const Section& section, const std::string& key, Gateway& gateway) {
    const Json* const addresses = section.find("announce") ? section.table("announce") : nullptr;
    if (!addresses) return;
    if (lacks_redis_settings(gateway))
      return reject_redis_setting(section, gateway, "announce", "is no Sentinel");
    const Resolve as_written = [this](const std::string& host) {  // a certificate has to match it
      return resolve_(host) ? std::optional(host) : std::nullopt;
    };
    for (const Json& each : addresses->items) {
      const std::string own_key = fmt::format("{}.announce.{}", key, each.key);
      if (!gateway.listen.contains(each.key))
        complaints_.add(each.line, own_key, "the gateway does not listen on this box",
                        "a box of `listen`");
      else if (const auto endpoint = read_endpoint(each, own_key, as_written, complaints_);
               endpoint && is_wildcard(*endpoint))
        complaints_.add(each.line, own_key, "clients cannot connect to a wildcard address",
                        "the name or address of the host");
      else if (endpoint)
        gateway.announce.emplace(each.key, *endpoint);
    }
  }

  void read_destination(const Section& section, Gateway& gateway) const {
    std::vector<std::string> names;
    for (const auto& [id, plan] : service_.agents) names.push_back(plan.name);
    gateway.to = section.choice("to", names);
    if (!types_ || gateway.protocol.empty()) return;
    for (const auto& [id, plan] : service_.agents)
      if (plan.name == gateway.to && !plan.type.empty()) check_destination(section, gateway, plan);
  }

  /// An application has only HTTP gateways, because clients of ZeroMQ could pose as its relays.
  void check_destination(const Section& section, const Gateway& gateway,
                         const AgentPlan& plan) const {
    const std::string name = base::shown(plan.name);
    const bool is_store = plan.protocol == kStoreProtocol;
    if (types_->is_application && types_->is_application(plan)) {
      if (gateway.protocol != "http")
        section.reject("protocol",
                       fmt::format("{} cannot serve the application {}", a_gateway(gateway), name),
                       R"("http")");
    } else if (gateway.protocol == "http") {
      section.reject(
          "to", fmt::format("agent {} has type {}, which is not an application", name, plan.type),
          fmt::format(R"(an application of entities, or protocol = "{}")",
                      is_store ? "resp" : "zmq"));
    } else if (gateway.protocol == "resp" && !is_store) {
      section.reject("to", fmt::format("agent {} has type {}", name, plan.type),
                     R"(an agent of type kvs, or protocol = "zmq")");
    }
  }

  void read_listener(const Json& address, const std::string& key, Gateway& gateway) {
    const auto box = std::ranges::find(box_names_, address.key);
    const auto endpoint = read_endpoint(address, key, resolve_, complaints_);
    if (box == box_names_.end())
      return complaints_.add(address.line, key, "unknown box", some_of(box_names_));
    if (!endpoint) return;
    gateway.listen.emplace(address.key, *endpoint);
    listen({static_cast<std::size_t>(box - box_names_.begin()), *endpoint, key, address.line});
  }

  const ServiceTypes* types_;
  const Resolve& resolve_;
  std::span<const Listener> masters_;
  Configuration service_;
  std::vector<Mistake> mistakes_;
  Complaints complaints_{mistakes_, {}};
  std::vector<std::string> box_names_;
  KeyOwners key_owners_;
  std::vector<Socket> sockets_;
};

}  // namespace

Configuration read_environment_alone(std::string_view toml) {
  Configuration service;
  std::vector<Mistake> ignored;
  Complaints complaints(ignored, {});
  if (const auto root = read_toml(toml); const Json* tree = std::get_if<Json>(&root))
    read_environment(Section(*tree, "", {"environment", "secrets"}, complaints), service,
                     complaints);
  return service;
}

std::vector<cluster::FileKey> keys_outside_agents(std::string_view toml) {
  using cluster::FileKey;
  const auto root = read_toml(toml);
  if (!std::holds_alternative<Json>(root)) return {};
  std::vector<FileKey> keys;
  const auto add = [&keys](FileKey::Section section, const std::string& owner, const Json& member) {
    const auto value = member.kind == Json::Kind::List ? FileKey::Value::List
                       : member.items.empty()          ? FileKey::Value::Other
                                                       : FileKey::Value::FilledTable;
    keys.push_back({section, owner, member.key, value, member.text});
  };
  for (const Json& member : std::get<Json>(root).items) {
    add(FileKey::Section::Top, {}, member);
    if (member.key != "gateways" && member.key != "boxes") continue;
    const auto section = member.key == "boxes" ? FileKey::Section::Box : FileKey::Section::Gateway;
    for (const Json& owner : member.items)
      for (const Json& setting : owner.items) add(section, owner.key, setting);
  }
  return keys;
}

std::variant<Configuration, std::vector<Mistake>> read_service(std::string_view toml,
                                                               const ServiceTypes* types,
                                                               const Resolve& resolve,
                                                               std::span<const Listener> masters) {
  auto root = read_toml(toml);
  if (const auto* mistake = std::get_if<Mistake>(&root)) return std::vector{*mistake};
  Json& tree = std::get<Json>(root);
  auto result = ServiceReader(types, resolve, masters).read(tree, toml);
  auto* const mistakes = std::get_if<std::vector<Mistake>>(&result);
  if (!mistakes) return result;
  if (auto misplaced = hoist_misplaced_keys(tree, *mistakes); !misplaced.empty()) {
    // A second pass leaves out the mistakes that only follow from those.
    const auto again = ServiceReader(types, resolve, masters).read(tree, toml);
    if (const auto* others = std::get_if<std::vector<Mistake>>(&again))
      misplaced.insert(misplaced.end(), others->begin(), others->end());
    *mistakes = std::move(misplaced);
  }
  std::ranges::stable_sort(*mistakes, {}, &Mistake::line);
  return result;
}

}  // namespace ovid::config
