#include "runtime/operator/session.hpp"

#include <algorithm>
#include <cstddef>
#include <memory>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"

namespace ovid::app {
namespace {

constexpr std::chrono::seconds kSilentRetries{3};

void merge_replies(Survey& survey) {
  if (survey.replies.empty()) return;
  const auto best = std::ranges::max_element(survey.replies, {}, [](const auto& each) {
    return std::pair(each.second.layout.version, each.second.reports.size());
  });
  survey.layout = best->second.layout;
  survey.reports = best->second.reports;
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
    for (const std::string& box : boxes) {
      ++open_;
      survey_.errors[box] = "no reply";
      session_.send(box, rpc::Status{}, kStatusTimeout,
                    [self = shared_from_this()](const rpc::Delivery& got) { self->receive(got); });
    }
  }

 private:
  void receive(const rpc::Delivery& delivery) {
    if (!done_) return;
    auto [reply, error] = rpc::decode<rpc::Status>(delivery);
    survey_.errors[delivery.box] = error;
    if (delivery.key_rejected) survey_.key_rejected_by.insert(delivery.box);
    if (reply) {
      if (reply->layout.grid != 0 && !std::exchange(has_member_, true))
        session_.after(grace_, [self = shared_from_this()] { self->finish(); });
      ask(session_.transport_.discover(reply->layout));
      survey_.errors.erase(delivery.box);
      survey_.replies[delivery.box] = *std::move(reply);
    }
    if (--open_ == 0) finish();
  }

  void finish() {
    if (!done_) return;
    Survey result = std::exchange(survey_, {});
    merge_replies(result);
    std::exchange(done_, nullptr)(result);
  }

  OperatorSession& session_;
  OnSurvey done_;  // empty once it has been called
  const base::Duration grace_;
  Survey survey_;
  std::size_t open_ = 0;
  bool has_member_ = false;
};

void OperatorSession::send(const std::string& box, rpc::Command command, base::Duration timeout,
                           OnDelivery done) {
  const std::uint64_t id = transport_.send(box, std::move(command), timeout);
  requests_.emplace(id, std::move(done));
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
