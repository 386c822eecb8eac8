#include "runtime/operator/purge.hpp"

#include <memory>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace ovid::app {
namespace {

/// Its open requests and timers keep it alive.
struct GridPurge {
  OperatorSession& session;
  rpc::Purge request;
  base::Duration patience;
  std::function<void(const BoxErrors&)> done;
  std::set<std::string> open{};
  BoxErrors errors{};
};

void poll_purge(const std::shared_ptr<GridPurge>& purge, const std::string& box,
                base::Time heard_at) {
  const auto on_response = [=](const rpc::Response<rpc::Purge>& response) {
    OperatorSession& session = purge->session;
    const auto& [status, error] = response;
    if (status ? !status->has_ended : session.now() < heard_at + purge->patience) {
      session.transport().show(fmt::format("purging {}", fmt::join(purge->open, ", ")));
      return session.after(kGridPollInterval, std::bind_front(poll_purge, purge, box,
                                                              status ? session.now() : heard_at));
    }
    if (!status || !status->obstacle.empty())
      purge->errors[box] = status ? status->obstacle : error;
    purge->open.erase(box);
    if (purge->open.empty()) purge->done(purge->errors);
  };
  purge->session.ask(box, purge->request, on_response, kStatusTimeout);
}

}  // namespace

void purge_boxes(OperatorSession& session, const cluster::Layout& layout, base::Duration patience,
                 std::function<void(const BoxErrors&)> done) {
  const auto purge = std::make_shared<GridPurge>(
      GridPurge{session, {session.new_token(), layout.version}, patience, std::move(done)});
  for (const auto& [box, number] : layout.spec.boxes) {
    purge->open.insert(box);
    poll_purge(purge, box, session.now());
  }
}

}  // namespace ovid::app
