#pragma once
// The input and output of the generators of `ovid deploy`, which do no I/O.

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "ovid/config/configuration.hpp"

namespace ovid::app {

/// Contents by relative path.
using DeployedFiles = std::map<std::string, std::string>;

struct BoxSecrets {
  DeployedFiles keys{};       ///< its own and those of its gateways, relative to the key directory
  DeployedFiles passwords{};  ///< relative to the service file
};

/// Runs `ovid metrics` for the whole service.
struct Exporter {
  static constexpr int kPort = 9600;
  static constexpr const char* kKeyFile = "observer.key_secret";
  std::string name;   ///< A name that no box and no gateway has.
  std::string key{};  ///< an observer's secret certificate; empty if the service uses no keys
};

struct Deployment {
  config::Configuration service;
  std::map<std::string, BoxSecrets> secrets{};  ///< for every box
  std::optional<Exporter> exporter{};           ///< none if it would lack a key
  DeployedFiles code{};                         ///< of the release, relative to the service file
  std::set<std::string> executables{};          ///< among the code
  bool runs_own_code = false;                   ///< an agent is no part of Ovid's program
  /// A box gets this time to stop, on top of the default of whatever runs it.
  std::chrono::seconds drain{};
  /// By box, this has the bytes that its replicas hold when all of them are full.
  std::map<std::string, std::uint64_t> capacities{};
};

}  // namespace ovid::app
