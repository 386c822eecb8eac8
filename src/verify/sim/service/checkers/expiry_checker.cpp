#include "verify/sim/service/checkers/expiry_checker.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "agents/kvs/resp.hpp"
#include "verify/sim/service/clients/checked_calls.hpp"
#include "verify/sim/service/clients/redis_clients.hpp"

namespace ovid::service_sim {
namespace {

constexpr const char* kKeyExpired = "untouched key expired";
constexpr std::chrono::seconds kExpiryDelayMax{4};

/// One box probes at a time, because any write with a deadline advances the store's time.
struct Probing {
  const Client* prober = nullptr;
  bool is_done = false;
};

class ExpiryProbe final : public Client {
 public:
  ExpiryProbe(ServiceRun& run, SimulatedBox& box, std::string agent, Probing& shared)
      : run_(run), box_(box), agent_(std::move(agent)), shared_(shared), calls_(run, box) {}
  ExpiryProbe(const ExpiryProbe&) = delete;
  ~ExpiryProbe() override {
    calls_.detach();
    resign();
  }

  void tick() override {
    if (!box_.serves(agent_)) return resign();
    if (shared_.is_done || is_waiting_ || !run_.world().idle()) return;
    if (!shared_.prober) shared_.prober = this;
    if (shared_.prober != this) return;
    if (!client_)
      client_ = calls_.connect(agent_, [this](const auto& result) { returned(result); }, {});
    if (set_at_ && was_disturbed()) set_at_.reset();
    const std::string key = "e:" + box_.name;
    sent_at_ = run_.world().now();
    is_waiting_ = true;
    calls_.call(*client_, set_at_ ? resp::command({"GET", key})
                                  : resp::command({"SET", key, "1", "PX", "700"}));
  }

  std::optional<std::string> pending() const override {
    if (shared_.is_done || !box_.serves(agent_)) return std::nullopt;
    return "a key of " + agent_ + " has not expired";
  }

 private:
  void resign() {
    if (shared_.prober == this) shared_.prober = nullptr;
  }

  bool was_disturbed() const {
    return run_.groups.layout().change || run_.groups.layout().version != version_ ||
           std::ranges::any_of(run_.scenario.boxes, [this](const auto& box) {
             return run_.world().last_fault({box.second}) >= *set_at_;
           });
  }

  void returned(const cluster::Result& result) {
    is_waiting_ = false;
    if (result.outcome != cluster::Outcome::Replied) return;
    if (result.text == resp::kOk) {
      set_at_ = run_.world().now();
      version_ = run_.groups.layout().version;
    } else if (result.text == resp::kNull || result.text.starts_with("-OOM")) {
      if (set_at_) ++run_.coverage.states[kKeyExpired];
      shared_.is_done = true;
    } else if (set_at_ && sent_at_ > *set_at_ + kExpiryDelayMax && !was_disturbed()) {
      run_.fail(
          fmt::format("{} serves a key {} s after it was set to expire in 0.7 s, without any fault",
                      agent_, kExpiryDelayMax.count()));
    }
  }

  ServiceRun& run_;
  SimulatedBox& box_;
  const std::string agent_;
  Probing& shared_;
  CheckedCalls calls_;
  std::optional<base::ClientId> client_;
  bool is_waiting_ = false;
  base::Time sent_at_{};
  std::optional<base::Time> set_at_;
  cluster::Version version_ = 0;  // of the layout at that time
};

class ExpiryChecker final : public Plugin {
 public:
  explicit ExpiryChecker(ServiceRun& run) : run_(run) {
    for (const std::string& agent : redis_stores(run)) stores_[agent];
    if (!stores_.empty()) run.coverage.states[kKeyExpired];
  }

  void started(SimulatedBox& box) override {
    for (auto& [agent, shared] : stores_)
      box.add(std::make_unique<ExpiryProbe>(run_, box, agent, shared));
  }

 private:
  ServiceRun& run_;
  std::map<std::string, Probing> stores_;  // by agent
};

}  // namespace

std::unique_ptr<Plugin> make_expiry_checker(ServiceRun& run) {
  return std::make_unique<ExpiryChecker>(run);
}

}  // namespace ovid::service_sim
