#pragma once

// An operator's connections to the boxes of a running service.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "ovid/config/configuration.hpp"
#include "platform/zeromq/operator_client.hpp"
#include "runtime/operator/session.hpp"

namespace ovid::app {

rpc::Delivery delivery_of(net::Response response);

/// Used by one thread at a time.
class GridClient final : public Transport {
 public:
  using OnProgress = std::function<void(const std::string& line)>;

  /// `key` is the value of --key. Throws base::CannotStart.
  GridClient(const std::string& file, const std::string& key, OnProgress on_progress = {});

  const config::Configuration& service() const { return service_; }
  const std::optional<net::KeyPair>& key() const { return key_; }
  /// Those of the file, and those that surveys have discovered.
  const std::map<std::string, net::Member>& boxes() const { return boxes_; }
  /// Throws base::CannotStart unless it is one of boxes().
  const net::Member& box(const std::string& name) const;

  std::uint64_t send(const std::string& box, rpc::Command command, base::Duration timeout) override;
  std::optional<rpc::Delivery> receive(base::Time deadline);

  /// Calls `start(session, done)` and blocks until `done` has got its result. Discards the
  /// responses to earlier requests.
  template <typename Result, typename Start>
  Result await(const Start& start) {
    std::optional<Result> result;
    OperatorSession session(*this);
    start(session, [&result](const Result& got) { result.emplace(got); });
    while (!result) advance(session);
    return *std::move(result);
  }
  template <typename Sent>
  rpc::Response<Sent> ask(const std::string& box, const Sent& command,
                          base::Duration timeout = kRequestTimeout) {
    return await<rpc::Response<Sent>>(
        [&](OperatorSession& session, auto done) { session.ask(box, command, done, timeout); });
  }
  Survey survey(base::Duration grace = kSurveyGrace);

 private:
  std::uint64_t next() override;
  base::Time now() const override;
  std::vector<std::string> box_names() const override;
  std::vector<std::string> discover(const cluster::Layout& layout) override;
  void show(const std::string& line) override;
  void advance(OperatorSession& session);

  const config::Configuration service_;
  const std::optional<net::KeyPair> key_;
  const OnProgress on_progress_;
  std::map<std::string, net::Member> boxes_;
  zmq::context_t context_;
  net::OperatorClient channel_;
};

}  // namespace ovid::app
