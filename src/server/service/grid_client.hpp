#pragma once

// An operator's connections to the boxes of a running service.

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "operator/health.hpp"
#include "operator/requests.hpp"

#include "ovid/config/configuration.hpp"

namespace ovid::app {

/// By box.
using BoxErrors = std::map<std::string, std::string>;
/// "a, b: connection refused; c: no such name".
std::string summarize(const BoxErrors& errors);

/// The state of a grid, as the box with the newest layout and the most peers sees it.
struct Survey {
  cluster::Layout layout{};
  cluster::Reports reports{};  ///< a box's own report, if it has replied, replaces its peer's copy
  std::map<std::string, rpc::Status::Reply> replies{};
  BoxErrors errors{};
  std::set<std::string> key_rejected_by{};

  GridHealth health() const { return {layout, reports}; }
  /// Why there is no layout; empty if there is one.
  std::string obstacle() const;
  /// The problems or the warnings of all members, each with the name of its box.
  rpc::Errors collect(rpc::Errors rpc::Status::Reply::*field) const;
};

/// Used by one thread at a time.
class GridClient {
 public:
  static constexpr base::Duration kStatusTimeout = std::chrono::milliseconds(2500);
  static constexpr base::Duration kRequestTimeout = std::chrono::seconds(15);

  /// `key` is the value of --key. Throws base::CannotStart.
  GridClient(const std::string& file, const std::string& key);

  const config::Configuration& service() const { return service_; }
  const std::optional<net::KeyPair>& key() const { return key_; }
  /// Those of the file, and those that surveys have discovered.
  const std::map<std::string, net::Member>& boxes() const { return boxes_; }
  /// Throws base::CannotStart unless it is one of boxes().
  const net::Member& box(const std::string& name) const;

  /// Returns the id of the response.
  std::uint64_t send(const std::string& box, rpc::Command command, base::Duration timeout);
  std::optional<net::Response> receive(base::Time deadline);
  /// Waits for the response, and discards those to earlier requests.
  template <typename Sent>
  rpc::Response<Sent> ask(const std::string& box, Sent command,
                          base::Duration timeout = kRequestTimeout) {
    return rpc::decode<Sent>(await(send(box, std::move(command), timeout)));
  }

  /// Asks all boxes. Once a member of the grid has replied, waits only `grace` for the others.
  Survey survey(base::Duration grace = std::chrono::milliseconds(250));

 private:
  net::Response await(std::uint64_t id);
  std::vector<std::string> discover(const cluster::Layout& layout);

  const config::Configuration service_;
  const std::optional<net::KeyPair> key_;
  std::map<std::string, net::Member> boxes_;
  zmq::context_t context_;
  net::OperatorClient channel_;
};

}  // namespace ovid::app
