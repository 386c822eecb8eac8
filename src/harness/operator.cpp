#include "harness/operator.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace ovid::harness {
namespace {

class Operator final : public Plugin {
 public:
  explicit Operator(ServiceRun& run) : run_(run), specs_(run.scenario.specs) {
    left_ = specs_.size() > 2 ? 2 + run.random(4) : specs_.size() - 1;
    pause_max_ += static_cast<std::uint64_t>(run.scenario.length * 4 / 3 / kThinkTimeMax) /
                  std::max<std::uint64_t>(left_, 1);
    choose();
  }

  void tick(SimulatedBox& at) override {
    cluster::Supervisor& box = at.supervisor();
    const cluster::Layout& layout = box.layout();
    if (leader_of(box.reports(), layout.controller()) != at.number) return;
    if (left_ > 0 && layout.token == left_) {
      ++run_.coverage.states["change begun"];
      --left_;
      choose();
    }
    if (layout.change && !layout.aborted && specs_.size() > 2 && run_.random(12) == 0 &&
        box.abort().empty())
      ++run_.coverage.states["abort requested"];
    if (pause_ > 0) --pause_;
    if (left_ > 0 && (pause_ == 0 || run_.world().idle()) && !layout.change)
      refusal_ = box.apply(specs_[next_], layout.version, true, left_);
  }

  std::optional<std::string> pending() const override {
    if (left_ == 0) return std::nullopt;
    return "the change has not begun" + (refusal_.empty() ? "" : " (" + refusal_.front() + ")");
  }

  std::string describe() const override {
    if (specs_.size() == 1) return {};
    return "checked: each change, run as with --delete-data, ends unless a fault is permanent\n";
  }

 private:
  void choose() {
    if (left_ > 0) next_ = (next_ + 1 + run_.random(specs_.size() - 1)) % specs_.size();
    pause_ = run_.random(pause_max_);
  }

  ServiceRun& run_;
  const std::vector<cluster::Spec>& specs_;
  std::uint64_t left_ = 0;  // changes; also the token of the next one
  std::uint64_t pause_max_ = 1;
  std::uint64_t pause_ = 0;  // in ticks
  std::size_t next_ = 0;
  cluster::Supervisor::Refusal refusal_;
};

}  // namespace

std::unique_ptr<Plugin> make_operator(ServiceRun& run) {
  return std::make_unique<Operator>(run);
}

}  // namespace ovid::harness
