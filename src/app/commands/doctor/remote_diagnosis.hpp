#pragma once

// Diagnoses a service, or any grid with keys, from any host: each box is asked for its identity on
// its mesh port.

#include <optional>
#include <string>
#include <vector>

#include "app/commands/doctor/finding.hpp"
#include "ovid/config/configuration.hpp"
#include "platform/zeromq/operator_client.hpp"
#include "replication/cluster/layout/report.hpp"
#include "runtime/operator/session.hpp"

namespace ovid::app {

struct RemoteGrid {
  config::Configuration grid;  ///< with its public keys
  std::string name;            ///< as its nodes report it
  std::string file;            ///< empty for `ovid node`
  std::string fingerprint{};   ///< as its nodes report it: empty unless it is a service
};

struct RemoteBox {
  net::Member member;
  net::RequestError error = net::RequestError::None;
  net::NodeIdentity identity{};  ///< unless there is an error
};

std::vector<RemoteBox> ask_identities(net::OperatorClient& client, const RemoteGrid& plan);
std::vector<Finding> diagnose(const RemoteGrid& plan, const std::vector<RemoteBox>& boxes);
std::vector<Finding> diagnose_disks(const RemoteGrid& plan, const cluster::Reports& reports);
std::vector<Finding> diagnose_methods(const Survey& survey);

}  // namespace ovid::app
