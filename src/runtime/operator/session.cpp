#include "runtime/operator/session.hpp"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <memory>
#include <tuple>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"

namespace ovid::app {
namespace {

constexpr std::chrono::seconds kSilentRetries{3};
/// With more requests open at one box, replies may be dropped; see net::kOperatorWindow.
constexpr int kOpenRequestsMax = 64;

/// Returns the box with the newest layout and the most peers. Some box must have replied.
std::string best_informed(const Survey& survey) {
  const auto rank = [](const auto& each) {
    const rpc::Status::Reply& reply = each.second;
    return std::tuple(reply.layout.version, reply.reports.size(), !reply.omitted);
  };
  return std::ranges::max_element(survey.replies, {}, rank)->first;
}

/// Returns whether a box that has not replied hosts a group whose progress `informant` is not sent.
bool has_stale_counters(const Survey& survey, const std::string& informant) {
  const cluster::Layout& layout = survey.layout;
  if (layout.level < agent::kDeltaLevel || !layout.spec.boxes.contains(informant)) return false;
  for (const auto& [number, report] : survey.reports)
    for (const auto& [group, status] : report.replicas)
      if (!survey.replies.contains(report.box) &&
          !cluster::needs_progress(layout, layout.spec.boxes.at(informant), group))
        return true;
  return false;
}

void merge_replies(Survey& survey, const std::string& informant) {
  survey.layout = survey.replies.at(informant).layout;
  survey.reports = survey.replies.at(informant).reports;
  for (auto& [number, report] : survey.reports)
    if (const auto own = survey.replies.find(report.box);
        own != survey.replies.end() && own->second.reports.contains(number))
      report = own->second.reports.at(number);
}

}  // namespace

std::string summarize(const BoxErrors& errors) {
  std::map<std::string, std::vector<std::string>> boxes_by_error;
  for (const auto& [box, error] : errors) boxes_by_error[error].push_back(box);
  std::set<std::string> parts;
  for (const auto& [error, boxes] : boxes_by_error)
    parts.insert(fmt::format("{}: {}", fmt::join(boxes, ", "), error));
  return fmt::format("{}", fmt::join(parts, "; "));
}

std::string Survey::obstacle() const {
  if (replies.empty()) return fmt::format("no box is reachable ({})", summarize(errors));
  return health().founding_obstacle();
}

std::vector<std::string> Survey::unconnected_peers(const std::string& box) const {
  std::vector<std::string> peers;
  for (const auto& [peer, number] : layout.spec.boxes)
    if (peer != box && replies.contains(peer) && !replies.at(box).reports.contains(number))
      peers.push_back(peer);
  return peers;
}

/// Names one box, if possible one that knows the cause.
std::string Survey::disconnection() const {
  std::string unexplained;
  for (const auto& [box, reply] : replies) {
    const std::vector<std::string> peers = unconnected_peers(box);
    if (peers.empty() || !layout.spec.boxes.contains(box)) continue;
    const std::string text =
        fmt::format("; box {} is not connected to {}", box, fmt::join(peers, ", "));
    if (!reply.problems.empty())
      return fmt::format("{}: {}", text, fmt::join(reply.problems, "; "));
    if (unexplained.empty()) unexplained = text + "; see `ovid doctor`";
  }
  return unexplained;
}

rpc::Errors Survey::collect(rpc::Errors rpc::Status::Reply::*field) const {
  rpc::Errors lines;
  for (const auto& [box, reply] : replies)
    if (layout.spec.boxes.contains(box))
      for (const std::string& line : reply.*field)
        lines.push_back(fmt::format("box {}: {}", box, base::on_one_line(line)));
  return lines;
}

/// Kept alive by its open requests and timers.
class OperatorSession::Surveying : public std::enable_shared_from_this<Surveying> {
 public:
  Surveying(OperatorSession& session, OnSurvey done, base::Duration grace)
      : session_(session), done_(std::move(done)), grace_(grace) {}

  void ask(const std::vector<std::string>& boxes) {
    const std::string& informant = session_.transport_.informant;
    for (const std::string& box : boxes) ask(box, !informant.empty() && box != informant);
  }

 private:
  void ask(const std::string& box, bool is_brief) {
    ++open_;
    survey_.errors[box] = "no reply";
    survey_.replies.erase(box);
    session_.send(box, rpc::Status{is_brief}, kStatusTimeout,
                  [self = shared_from_this()](const rpc::Delivery& got) { self->receive(got); });
  }

  void receive(const rpc::Delivery& delivery) {
    if (!done_) return;
    auto [reply, error] = rpc::decode<rpc::Status>(delivery);
    survey_.errors[delivery.box] = error;
    if (delivery.key_rejected) survey_.key_rejected_by.insert(delivery.box);
    if (reply) {
      if (reply->layout.grid != 0 && !std::exchange(has_member_, true))
        session_.after(grace_, [self = shared_from_this()] {
          self->is_late_ = true;
          self->finish();
        });
      if (reply->omitted)
        for (const cluster::BoxNumber peer : *reply->omitted) reply->reports.try_emplace(peer);
      else
        ask(session_.transport_.discover(reply->layout));
      survey_.errors.erase(delivery.box);
      survey_.replies[delivery.box] = *std::move(reply);
    }
    if (delivery.box == awaited_) awaited_.clear();
    if (--open_ == 0 || is_late_) finish();
  }

  void finish() {
    if (!done_ || !awaited_.empty()) return;
    if (!survey_.replies.empty()) {
      const std::string best = session_.transport_.informant = best_informed(survey_);
      if (survey_.replies.at(best).omitted) return ask(awaited_ = best, false);
      merge_replies(survey_, best);
      if (!is_repeated_ && has_stale_counters(survey_, best)) return repeat_with_progress(best);
    }
    std::exchange(done_, nullptr)(std::exchange(survey_, {}));
  }

  /// Has the informant collect the counters of the silent boxes, and then surveys the grid again.
  void repeat_with_progress(const std::string& informant) {
    const auto next = std::make_shared<Surveying>(session_, std::exchange(done_, nullptr), grace_);
    next->is_repeated_ = true;
    session_.send(informant, rpc::Status{.is_brief = true, .requests_progress = true},
                  kStatusTimeout, [](const rpc::Delivery&) {});
    session_.after(kSurveyGrace, [next] { next->ask(next->session_.transport_.box_names()); });
  }

  OperatorSession& session_;
  OnSurvey done_;  // empty once it has been called
  const base::Duration grace_;
  Survey survey_;
  std::size_t open_ = 0;
  std::string awaited_;  // The box that was brief, and has been asked for its whole view.
  bool has_member_ = false;
  bool is_late_ = false;  // The grace period is over.
  bool is_repeated_ = false;
};

void OperatorSession::send(const std::string& box, rpc::Command command, base::Duration timeout,
                           OnDelivery done) {
  const std::uint64_t id = transport_.send(box, std::move(command), timeout);
  requests_.emplace(id, std::move(done));
}

struct OperatorSession::Batch {
  BoxRequests<rpc::Command> requests;
  base::Duration timeout;
  std::function<void(const Deliveries&)> done;
  Deliveries deliveries = Deliveries(requests.size());
  std::map<std::string, std::deque<std::size_t>> unsent{};  // the indices of requests, by box
  std::size_t open = 0;
};

void OperatorSession::send_all(BoxRequests<rpc::Command> requests, base::Duration timeout,
                               std::function<void(const Deliveries&)> done) {
  if (requests.empty()) return done({});
  const auto batch = std::make_shared<Batch>(Batch{std::move(requests), timeout, std::move(done)});
  for (std::size_t i = 0; i < batch->requests.size(); ++i)
    batch->unsent[batch->requests[i].first].push_back(i);
  for (const auto& [box, unsent] : batch->unsent)
    for (int i = 0; i < kOpenRequestsMax; ++i) send_next(batch, box);
}

void OperatorSession::send_next(const std::shared_ptr<Batch>& batch, const std::string& box) {
  std::deque<std::size_t>& unsent = batch->unsent.at(box);
  if (unsent.empty()) return;
  const std::size_t index = unsent.front();
  unsent.pop_front();
  ++batch->open;
  const auto on_delivery = [this, batch, index, &unsent](const rpc::Delivery& delivery) {
    batch->deliveries[index] = delivery;
    // An unreachable box costs one timeout, however many requests it was to get.
    if (!delivery.error.empty())
      for (const std::size_t other : std::exchange(unsent, {})) batch->deliveries[other] = delivery;
    send_next(batch, batch->requests[index].first);
    if (--batch->open == 0) batch->done(batch->deliveries);
  };
  send(box, std::move(batch->requests[index].second), batch->timeout, on_delivery);
}

void OperatorSession::after(base::Duration delay, Next next) {
  timers_.emplace(now() + delay, std::move(next));
}

void OperatorSession::survey(OnSurvey done, base::Duration grace) {
  std::make_shared<Surveying>(*this, std::move(done), grace)->ask(transport_.box_names());
}

void OperatorSession::poll(const std::function<void(const Survey&, const Next& again)>& review) {
  survey([this, review](const Survey& found) {
    review(found, [this, review] { after(kGridPollInterval, [this, review] { poll(review); }); });
  });
}

void OperatorSession::receive(const rpc::Delivery& delivery) {
  if (const auto request = requests_.extract(delivery.id)) request.mapped()(delivery);
}

void OperatorSession::tick() {
  while (deadline() <= now()) timers_.extract(timers_.begin()).mapped()();
}

void RetryBudget::failed(const std::string& error) {
  first_failure_ = std::min(first_failure_, transport_.now());
  const base::Duration waited = transport_.now() - first_failure_;
  if (waited >= limit_) throw base::CannotStart(error);
  if (waited >= kSilentRetries) transport_.show("retrying: " + error);
}

}  // namespace ovid::app
