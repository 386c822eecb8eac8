#include "operator/changes.hpp"

#include <algorithm>
#include <chrono>
#include <thread>

#include <fmt/format.h>

#include "app/commands/operate/progress.hpp"
#include "cluster/layout/controller.hpp"
#include "core/base/cannot_start.hpp"
#include "drivers/net/loop.hpp"
#include "drivers/net/now.hpp"

namespace ovid::app {
namespace {

constexpr std::chrono::seconds kGridSettleTimeout{3};
constexpr std::chrono::seconds kControllerTimeout{60};

/// Whether the connected boxes agree on the layout, and no election is pending.
bool is_settled(const Survey& survey) {
  const auto is_current = [&](const auto& report) {
    return report.second.version == survey.layout.version;
  };
  const auto is_decided = [&](const auto& group) {
    return cluster::leader_of(survey.reports, group.first) ||
           cluster::is_lost(survey.layout, survey.reports, group.first);
  };
  return survey.layout.grid != 0 && std::ranges::all_of(survey.layout.groups, is_decided) &&
         (survey.layout.change || std::ranges::all_of(survey.reports, is_current));
}

Survey settle(GridClient& grid) {
  const base::Time deadline = net::now() + kGridSettleTimeout;
  for (;; std::this_thread::sleep_for(kGridPollInterval))
    if (Survey survey = grid.survey(); is_settled(survey) || net::now() >= deadline) return survey;
}

}  // namespace

Survey find_grid(GridClient& grid) {
  Survey survey = settle(grid);
  if (survey.layout.grid == 0) throw base::CannotStart(survey.obstacle());
  return survey;
}

std::uint64_t new_token() {
  return net::SystemRandom().next() | 1;
}

void refuse_on(const rpc::Errors& objections) {
  if (!objections.empty())
    throw base::CannotStart(fmt::format("refused: {}", fmt::join(objections, "\n  ")));
}

cluster::Layout submit_change(GridClient& grid, const SubmitChange& submit,
                              const std::function<bool(const cluster::Layout&)>& accepted) {
  RetryBudget retries(kControllerTimeout);
  for (Survey survey = find_grid(grid);; survey = grid.survey()) {
    std::string error = survey.obstacle();
    if (error.empty()) {
      if (accepted(survey.layout)) return survey.layout;
      const auto box = survey.health().coordinator();
      error = box ? submit(survey, survey.layout.box_name(*box))
                  : survey.health().group_outage(survey.layout.controller());
    }
    retries.failed("the request is not confirmed yet and may still take effect" +
                   (error.empty() ? "" : ": " + error));
  }
}

Survey follow_change(GridClient& grid, const cluster::Layout& begun) {
  RetryBudget retries(kControllerTimeout);
  ProgressLog progress;
  for (;;) {
    Survey survey = grid.survey();
    const cluster::Layout& layout = survey.layout;
    if (layout.grid != begun.grid || layout.version < begun.version) {
      retries.failed(fmt::format("lost contact with the grid ({}); the change remains in progress",
                                 summarize(survey.errors)));
      continue;
    }
    retries.reset();
    if (layout.token != begun.token)
      throw base::CannotStart("the change has ended and another has begun; see `ovid status`");
    if (!layout.change) {
      Survey settled = settle(grid);
      return settled.layout.version == layout.version ? settled : survey;
    }
    const std::string outage = survey.health().group_outage(layout.controller());
    progress.show(outage.empty() ? cluster::progress_of(layout, survey.reports) : outage);
    std::this_thread::sleep_for(kGridPollInterval);
  }
}

}  // namespace ovid::app
