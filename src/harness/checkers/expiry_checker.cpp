#include "harness/checkers/expiry_checker.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "harness/clients/checked_calls.hpp"
#include "harness/clients/redis_clients.hpp"
#include "kvs/resp.hpp"

namespace ovid::harness {
namespace {

constexpr const char* kKeyExpired = "untouched key expired";
constexpr std::chrono::seconds kExpiryDelayMax{4};

class ExpiryProbe final : public Client {
 public:
  ExpiryProbe(ServiceRun& run, SimulatedBox& box, std::string agent, bool& is_done)
      : run_(run), box_(box), agent_(std::move(agent)), is_done_(is_done), calls_(run, box) {}
  ExpiryProbe(const ExpiryProbe&) = delete;
  ~ExpiryProbe() override { calls_.detach(); }

  void tick() override {
    if (is_done_ || is_waiting_ || !run_.world().idle() || !box_.serves(agent_)) return;
    if (!client_)
      client_ = calls_.connect(agent_, [this](const auto& result) { returned(result); }, {});
    if (set_at_ && was_disturbed()) set_at_.reset();
    const std::string key = "e:" + box_.name;
    sent_at_ = run_.world().now();
    is_waiting_ = true;
    calls_.call(*client_, set_at_ ? resp::command({"GET", key})
                                  : resp::command({"SET", key, "1", "PX", "10"}));
  }

  std::optional<std::string> pending() const override {
    if (is_done_ || !box_.serves(agent_)) return std::nullopt;
    return "a key of " + agent_ + " has not expired";
  }

 private:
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
      is_done_ = true;
    } else if (set_at_ && sent_at_ > *set_at_ + kExpiryDelayMax && !was_disturbed()) {
      run_.fail(fmt::format("{} serves a key {} s after its deadline, without any fault", agent_,
                            kExpiryDelayMax.count()));
    }
  }

  ServiceRun& run_;
  SimulatedBox& box_;
  const std::string agent_;
  bool& is_done_;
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
    for (const std::string& agent : redis_stores(run)) is_done_[agent] = false;
    if (!is_done_.empty()) run.coverage.states[kKeyExpired];
  }

  void started(SimulatedBox& box) override {
    for (auto& [agent, is_done] : is_done_)
      box.add(std::make_unique<ExpiryProbe>(run_, box, agent, is_done));
  }

 private:
  ServiceRun& run_;
  std::map<std::string, bool> is_done_;  // by agent
};

}  // namespace

std::unique_ptr<Plugin> make_expiry_checker(ServiceRun& run) {
  return std::make_unique<ExpiryChecker>(run);
}

}  // namespace ovid::harness
