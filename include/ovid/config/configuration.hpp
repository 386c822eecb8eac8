#pragma once
// A grid that is made of agents: who they are, in which boxes they live, and whom their virtual
// destinations stand for. Read from a file (config/reader.hpp) or put together by a program. After
// Altinbuken and van Renesse, "Ovid: A Software-Defined Distributed Systems Framework",
// HotCloud'16.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ovid/base/virtual_id.hpp"
#include "ovid/config/attributes.hpp"

namespace ovid::config {

/// Ids and ports of agents are 0..65535.
inline constexpr int kIdMax = 65535;

/// An agent's name in its configuration. Agents never see it: they send to virtual ids.
struct PhysicalId {
  std::uint16_t value = 0;
  auto operator<=>(const PhysicalId&) const = default;
};

using base::VirtualId;

/// Where a message goes in: an agent, and the port by which it knows what the message is about.
struct Target {
  PhysicalId agent;
  std::uint16_t port = 0;
  auto operator<=>(const Target&) const = default;
};

/// The targets of a virtual id: at least one, in the order of the file, none twice.
using Routes = std::map<VirtualId, std::vector<Target>>;

struct Endpoint {
  std::string host;  ///< a name or a numeric address, without brackets
  std::uint16_t port = 0;
  bool operator==(const Endpoint&) const = default;
};

/// A process that hosts agents. A service file names it; a JSON file uses its address as its name.
struct Box {
  /// "127.0.0.1:5000", "[::1]:5001" or "host.example:5002": the same on every machine. Of several
  /// spellings in a file, the first one.
  std::string name;
  std::string host;                 ///< a name or a numeric address, without brackets
  std::uint16_t port = 0;           ///< TCP, never 0
  std::optional<Endpoint> bind{};   ///< where it listens, if not at its address
  std::vector<std::string> keys{};  ///< public CURVE keys in Z85; two while one is replaced
  std::string zone{};               ///< The boxes of a zone may fail together. It is optional.
  bool operator==(const Box&) const = default;
};

struct AgentPlan {
  std::string type;     ///< AgentType::name
  std::size_t box = 0;  ///< its place in Configuration::boxes
  Attributes attributes;
  Routes routes;
  int line = 0;            ///< of the file; 0: there is none
  std::string protocol{};  ///< AgentType::protocol
  // In a service file, where `box` is the first of `boxes`:
  std::string name{};
  std::vector<std::size_t> boxes{};  ///< those that may host it, at least `replicas`
  int replicas = 1;
  int shards = 1;
  std::uint32_t max_version = 0;  ///< of its code, to which it may switch; 0: any
  std::string leader_zone{};      ///< Its leaders belong in this zone, unless that is empty.
  bool operator==(const AgentPlan&) const = default;
};

/// Accepts calls from programs outside the grid.
struct Gateway {
  std::string name;
  std::string protocol;                    ///< "resp" or "zmq"
  std::string to;                          ///< the name of an agent
  std::map<std::string, Endpoint> listen;  ///< by box
  std::vector<std::string> keys{};         ///< zmq: the public keys of its clients
  std::string password_file{};             ///< resp: as written; relative to the service file
  std::string server_key{};                ///< zmq: its own public key; empty: that of each box
  bool has_key_list = false;               ///< zmq: the file has `keys`, if only an empty list
  bool splits_commands = false;            ///< resp: `cross_slot = "split"`
  // resp; the files are like `password_file`.
  std::string tls_cert_file{};
  std::string tls_key_file{};
  std::string tls_client_ca_file{};
  std::map<std::string, Endpoint>
      announce{};  ///< by box: what Sentinel replies name instead of `listen`
  /// If the file lists several password files, `password_file` is the first, and these follow it.
  std::vector<std::string> other_password_files{};
  int not_yet_status = 202;  ///< http: the status of a query that has no result yet

  /// Only the owners of `keys` are admitted: nobody, if there are none.
  bool requires_keys() const { return has_key_list || !keys.empty(); }
  bool operator==(const Gateway&) const = default;
};

/// The keys of a gateway that name a file which each host needs.
inline constexpr std::pair<const char*, std::string Gateway::*> kGatewayFiles[]{
    {"password_file", &Gateway::password_file},
    {"tls_cert_file", &Gateway::tls_cert_file},
    {"tls_key_file", &Gateway::tls_key_file},
    {"tls_client_ca_file", &Gateway::tls_client_ca_file}};

/// The table `[deploy]` of a service file, which says what a release needs besides its code.
struct DeploySettings {
  std::vector<std::string> include{};  ///< files and directories, relative to the service file
  std::string setup{};                 ///< a shell command that each host runs in a new release
  bool operator==(const DeploySettings&) const = default;
};

struct Configuration {
  /// By name, in byte order. A box's place is its node's id, so all boxes count alike.
  std::vector<Box> boxes;
  std::map<PhysicalId, AgentPlan> agents;
  // In a service file, whose agents are numbered from 1 in the order of their names:
  std::string name{};
  std::vector<Gateway> gateways{};
  std::string security{};  ///< "curve", "none", or empty if the file does not say
  std::vector<std::string> operator_keys{};
  std::string text{};  ///< the file itself
  /// Their owners may read the status and the event feeds, and nothing else.
  std::vector<std::string> observer_keys{};
  bool has_operator_list = false;  ///< the file has `operators`, if only an empty list
  /// These variables are set for the agents' code, unless the process has inherited them.
  std::map<std::string, std::string> environment{};
  /// These name the variables that each box must inherit, and whose values it keeps out of logs.
  std::vector<std::string> secrets{};
  DeploySettings deploy{};

  bool is_service() const { return !name.empty(); }
  bool operator==(const Configuration&) const = default;
};

}  // namespace ovid::config
