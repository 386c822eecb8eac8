#pragma once

// Compares what the HTTP clients of an application have sent and been told with what its shards
// have committed. The EntityChecker sees to it that an idempotency key executes once.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "agents/entities/call.hpp"
#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

class HttpChecker final : public Plugin {
 public:
  static constexpr const char* kDisconnected = "HTTP client disconnected with an open call";
  static constexpr const char* kWaitAnswered = "waiting HTTP query answered";
  static constexpr const char* kStreamChanged = "HTTP stream got a changed result";

  explicit HttpChecker(ServiceRun& run);

  /// Returns whether all calls of this agent are to go through HTTP.
  bool covers(const std::string& agent) const { return applications_.contains(agent); }
  /// The call must be spelled as the gateway is to pass it on.
  void posted(const std::string& agent, const entities::Call& call);
  void answered(const std::string& agent, const entities::Call& call, int status,
                const std::string& body);
  /// Counts the changes of entities.
  std::uint64_t moment() const { return moment_; }
  /// Returns whether the call's entity has changed, or been restored, after that moment. If the
  /// call awaits the notice of a workflow's end, no other change counts.
  bool has_changed(const std::string& agent, const entities::Call& call, std::string_view notice,
                   std::uint64_t since) const;

  void stepped(SimulatedBox& box, const cluster::Machine& machine, const cluster::Input& input,
               const cluster::Step& step, bool is_read) override;
  void restored(const std::string& agent, std::uint64_t token,
                const std::vector<cluster::Image>& images) override;
  std::string describe() const override;

 private:
  /// All requests for the same call.
  struct Posts {
    int may_execute = 0;  // those that have neither succeeded nor been told that they never will
    std::set<std::string> results{};
  };
  struct Application {
    const entities::Schema& schema;
    std::map<std::string, Posts> posts{};                // by the text of the call
    std::map<std::string, std::uint64_t> changed_at{};   // by the key of the record
    std::map<std::string, std::uint64_t> notified_at{};  // by notice
    std::uint64_t restored_at = 0;
  };

  void follow_call(const std::string& agent, const std::string& text, const cluster::Step& step);
  void settle(const std::string& agent, const std::string& text);

  ServiceRun& run_;
  std::map<std::string, Application> applications_;  // by agent
  std::map<cluster::GroupId, std::uint64_t> steps_;  // the most that any replica has applied
  std::uint64_t moment_ = 0;
};

}  // namespace ovid::service_sim
