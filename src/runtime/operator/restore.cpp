#include "runtime/operator/restore.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/images.hpp"
#include "agents/kvs/salvage.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/error.hpp"
#include "replication/cluster/layout/controller.hpp"
#include "replication/cluster/layout/restore_refusal.hpp"
#include "replication/config/topology.hpp"
#include "runtime/operator/applications.hpp"
#include "runtime/operator/changes.hpp"
#include "runtime/operator/image_chunks.hpp"
#include "runtime/operator/sizes.hpp"

namespace ovid::app {
namespace {

rpc::Restore request_for(const RestoreOrder& order, std::uint64_t token) {
  const RestoredAgent& first = order.agents.front();
  rpc::Restore request{{token}, first.agent, first.type, order.delete_data};
  for (const RestoredAgent& each : std::span(order.agents).subspan(1))
    request.further.push_back({each.agent, each.type, each.images.size()});
  return request;
}

/// A box reports the versions of only those agents that it hosts. The result borrows the survey.
cluster::FounderCode reported_code(const Survey& survey) {
  return [&survey](cluster::BoxNumber box, const std::string& agent) {
    std::optional<cluster::Kind> code;
    for (const auto& [group, plan] : survey.layout.groups)
      if (const auto* replica = cluster::status_of(survey.reports, box, group);
          replica && plan.agent == agent)
        code = cluster::Kind{.make = nullptr, .version = replica->code.version};
    return code;
  };
}

cluster::RestoredShards planned_shards(const Survey& survey, const RestoreOrder& order,
                                       const std::set<cluster::BoxNumber>& unreachable = {}) {
  cluster::AgentImages data;
  for (const RestoredAgent& each : order.agents) data[each.agent] = each.images;
  auto shards = cluster::shards_of(data, survey.health().coordinator().value_or(0));
  cluster::spread_founders(survey.layout, survey.reports, shards, reported_code(survey),
                           unreachable);
  return shards;
}

/// What is checked before the upload. The box checks the rest.
std::string early_refusal(const Survey& survey, const RestoreOrder& order) {
  const GridHealth health = survey.health();
  // Rebuilding a lost controller aborts its change.
  if (survey.layout.change && !health.has_lost_controller()) return kChangeInProgress;
  std::string why = health.restore_objection(request_for(order, 0));
  // The box would refuse only after the upload, and one of an earlier release without the remedy.
  if (why.empty())
    why = cluster::restore_refusal(survey.layout, planned_shards(survey, order)).text_or_empty();
  for (const RestoredAgent& each : order.agents)
    if (why.empty() && is_application(survey.layout, each.agent)) {
      entities::LaneAudit lanes;
      lanes.add(each.images);
      why = lanes.objection();
    }
  if (why.empty() && !health.coordinator()) why = health.group_outage(survey.layout.controller());
  return why;
}

/// Returns why the coordinator would refuse these shards, apart from early_refusal().
base::Error coordinator_refusal(const Survey& survey, const cluster::RestoredShards& shards) {
  if (survey.health().has_lost_controller())
    if (const rpc::Errors found = cluster::rebuild_objections(survey.layout, survey.reports);
        !found.empty())
      return base::Error(found.front());
  // The layout that the abort of a change will leave is not known.
  return survey.layout.change ? base::Error()
                              : cluster::restore_refusal(survey.layout, survey.reports, shards);
}

/// Its open requests or its timer keep it alive.
class RestoreRun : public std::enable_shared_from_this<RestoreRun> {
 public:
  RestoreRun(OperatorSession& session, RestoreOrder order, std::function<void(bool)> done)
      : session_(session),
        order_(std::move(order)),
        done_(std::move(done)),
        request_(request_for(order_, session.new_token())) {}

  void start(const Survey& survey) {
    if (const std::string why = early_refusal(survey, order_); !why.empty())
      refuse_on({why + survey.disconnection()});
    for (const RestoredAgent& each : order_.agents) bytes_ += each.bytes;
    counts_age_ = counts_age_of_images(survey);
    before_ = survey.layout;
    keep_submitting();
  }

 private:
  struct Part {
    const RestoredAgent* source = nullptr;
    std::size_t image = 0;
    bool operator==(const Part&) const = default;
  };
  /// The upload to one box. It is repeated only if that box loses it, or is to found other shards.
  struct Upload {
    std::vector<Part> parts{};
    rpc::TransferId transfer{};  // Its attempt is 0 until the upload begins.
    std::size_t next_part = 0;
    std::uint64_t next_chunk = 0;
    std::uint64_t bytes = 0;
    bool is_complete = false;
  };

  bool spreads() const { return before_.level >= agent::kSpreadRestoreLevel; }

  /// Each call grants the full time for retries.
  void keep_submitting() {
    const auto self = shared_from_this();
    const auto attempt = [self](const Survey& survey, const std::string& box,
                                const OnAttempt& done) {
      self->submit(survey, box,
                   [self, done, before = self->supplied_.size()](const std::string& error) {
                     // Uploads may take longer than that time, so it starts again whenever they
                     // have advanced.
                     self->supplied_.size() > before ? self->keep_submitting() : done(error);
                   });
    };
    begin_change(session_, before_, request_.transfer.command, attempt,
                 std::bind_front(&RestoreRun::follow, self));
  }

  /// A firewall or a tunnel may hide some boxes of a healthy grid from the command.
  std::set<cluster::BoxNumber> unreachable_boxes(const Survey& survey) {
    for (const auto& [box, reply] : survey.replies) is_reachable_[box] = true;
    std::set<cluster::BoxNumber> boxes;
    for (const auto& [box, number] : survey.layout.spec.boxes)
      if (is_reachable_.contains(box) && !is_reachable_.at(box)) boxes.insert(number);
    return boxes;
  }

  void submit(const Survey& survey, const std::string& box, const OnAttempt& done) {
    coordinator_ = box;
    disconnection_ = survey.disconnection();
    request_.seen = survey.layout.version;
    const auto shards = planned_shards(survey, order_, unreachable_boxes(survey));
    if (spreads()) {
      // Once a request is out, only the coordinator can tell that the restore has not begun.
      const base::Error error =
          has_requested_ ? base::Error() : coordinator_refusal(survey, shards);
      if (error) return refuse({error.text()});
      request_.shards = shards;
      // The request then only rebuilds a lost controller, after which the founders can be chosen.
      if (survey.layout.change) return request(done);
    }
    assign_uploads(survey.layout, shards);
    begin_upload(done);
  }

  void assign_uploads(const cluster::Layout& layout, const cluster::RestoredShards& shards) {
    const std::map<std::string, Upload> earlier = std::exchange(uploads_, {});
    for (const RestoredAgent& each : order_.agents)
      for (std::size_t i = 0; i < each.images.size(); ++i)
        uploads_[layout.box_name(shards.at(each.agent)[i].founder)].parts.push_back({&each, i});
    for (const auto& [box, upload] : earlier)
      if (uploads_.contains(box) && uploads_.at(box).parts == upload.parts) uploads_[box] = upload;
  }

  void begin_upload(const OnAttempt& done) {
    splitter_.reset();
    for (auto& [box, upload] : uploads_) {
      if (upload.is_complete) continue;
      ++request_.transfer.attempt;
      upload = {upload.parts, request_.transfer};
      return send_chunk(box, done);
    }
    spreads() ? stage(done) : request(done);
  }

  cluster::Image load(const Part& part) {
    const RestoredAgent& source = *part.source;
    cluster::Image image = source.images[part.image];
    if (source.load) image = source.load(image, [this] { keep_alive(); });
    if (!is_application(before_, source.agent) || !counts_age_)
      prepare_for_restore(source.type, image);
    return image;
  }

  void send_chunk(const std::string& box, const OnAttempt& done) {
    Upload& upload = uploads_.at(box);
    if (!splitter_ || splitter_->finished()) {
      upload.is_complete = upload.next_part == upload.parts.size();
      if (upload.is_complete) {
        supplied_.insert(box);
        return begin_upload(done);
      }
      try {
        splitter_.emplace(load(upload.parts[upload.next_part++]), order_.chunk_bytes);
      } catch (const std::runtime_error& error) {
        return discard([why = std::string(error.what())] { throw base::CannotStart(why); });
      }
    }
    keep_alive();
    std::string chunk = splitter_->next();
    upload.bytes += chunk.size();
    session_.ask(box, rpc::Upload{upload.transfer, upload.next_chunk++, std::move(chunk)},
                 [self = shared_from_this(), box, done](const rpc::Response<rpc::Upload>& got) {
                   self->is_reachable_[box] |= got.reply.has_value();
                   if (!got.reply) return done(fmt::format("box {}: {}", box, got.error));
                   self->show_progress(box);
                   self->send_chunk(box, done);
                 });
  }

  void show_progress(const std::string& box) {
    std::uint64_t sent = 0;
    for (const auto& each : uploads_) sent += each.second.bytes;
    session_.transport().show(format_progress("uploading to box " + box, sent, bytes_));
  }

  void keep_alive() {
    if (session_.now() < kept_alive_ + kTransferKeepAliveInterval) return;
    kept_alive_ = session_.now();
    for (const auto& [box, upload] : uploads_)
      if (upload.next_chunk > 0)
        session_.transport().send(box, rpc::Download{upload.transfer}, kRequestTimeout);
  }

  /// A founder that has restarted since its upload is noticed here, before the agent stops.
  void stage(const OnAttempt& done) {
    BoxRequests<rpc::Stage> requests;
    for (const auto& [box, upload] : uploads_) {
      rpc::Stage next{upload.transfer, request_.seen, request_.shards};
      for (const Part& part : upload.parts) next.agents.push_back(part.source->agent);
      requests.emplace_back(box, std::move(next));
    }
    session_.ask_all(requests, std::bind_front(&RestoreRun::note_staged, shared_from_this(), done));
  }

  void note_staged(const OnAttempt& done, const std::vector<rpc::Response<rpc::Stage>>& responses) {
    BoxErrors errors;
    auto response = responses.begin();
    for (auto& [box, upload] : uploads_) {
      const auto& [reply, error] = *response++;
      if (!reply) {
        errors[box] = error;
      } else if (!reply->refusal.empty()) {
        return refuse(reply->refusal);
      } else if (!reply->has_images) {
        upload.is_complete = false;
        errors[box] = "the upload has expired, or the box has restarted";
      }
    }
    errors.empty() ? request(done) : done("box " + summarize(errors));
  }

  void request(const OnAttempt& done) {
    has_requested_ = true;
    session_.ask(coordinator_, request_,
                 [self = shared_from_this(), done](const rpc::Response<rpc::Restore>& got) {
                   if (got.reply && !got.reply->empty()) return self->refuse(*got.reply);
                   // Without rpc::Stage, no request tells whether the box still has the upload.
                   if (!got.reply && !self->spreads()) self->uploads_.clear();
                   done(got.error);
                 });
  }

  void refuse(rpc::Errors objections) {
    objections.back() += disconnection_;
    discard([objections] { refuse_on(objections); });
  }

  /// Frees the uploads before they expire, so that the boxes have room for another restore.
  void discard(const OperatorSession::Next& next) {
    BoxRequests<rpc::Stage> requests;
    for (const auto& [box, upload] : uploads_)
      if (spreads() && upload.next_chunk > 0)
        requests.emplace_back(box, rpc::Stage{upload.transfer});
    session_.ask_all(
        requests, [next](const auto&) { next(); }, kStatusTimeout);
  }

  void follow(const cluster::Layout& begun) {
    uploads_.clear();
    order_.agents.clear();
    splitter_.reset();
    follow_change(session_, begun, std::bind_front(&RestoreRun::finish, shared_from_this()));
  }

  void finish(const Survey& survey) {
    const auto has_old_data = [&](const auto& group) {
      return group.second.agent == request_.agent && before_.groups.contains(group.first);
    };
    if (!std::ranges::any_of(survey.layout.groups, has_old_data))
      return done_(!survey.layout.aborted);
    if (const std::string objection = survey.health().restore_objection(request_);
        !objection.empty())
      throw base::CannotStart("the restore was aborted, and the previous data is kept: " +
                              objection);
    throw base::CannotStart(
        "the restore was aborted by an operator, by the restart of a box or the loss of a disk, or "
        "because an agent cannot start from this data (see the logs of the boxes); the previous "
        "data is kept");
  }

  OperatorSession& session_;
  RestoreOrder order_;  // The agents, until the change has begun.
  const std::function<void(bool)> done_;
  std::uint64_t bytes_ = 0;
  rpc::Restore request_;
  cluster::Layout before_;
  bool counts_age_ = false;
  bool has_requested_ = false;
  std::string coordinator_;
  std::string disconnection_;                 // As of the last survey.
  std::map<std::string, Upload> uploads_;     // by founder
  std::set<std::string> supplied_;            // The boxes that have had a complete upload.
  std::map<std::string, bool> is_reachable_;  // It stays true once the box has replied.
  std::optional<ImageSplitter> splitter_;     // It holds the only image that is loaded.
  base::Time kept_alive_{};
};

}  // namespace

std::uint64_t bytes_in(const std::vector<cluster::Image>& images) {
  std::uint64_t bytes = 0;
  for (const cluster::Image& image : images) bytes += base::size_of(image.values);
  return bytes;
}

void prepare_for_restore(const std::string& type, cluster::Image& image) {
  const base::Duration reached = std::exchange(image.time.unix_time, {});
  if (type != config::kStoreProtocol) return;
  agents::remove_client_state(image.values);
  agents::reset_unix_time(image.values, reached);
}

bool counts_age_of_images(const Survey& survey) {
  return std::ranges::all_of(survey.reports, [](const auto& each) {
    return each.second.levels.max >= agent::kImageAgeLevel;
  });
}

std::string foreseen_refusal(const Survey& survey, const RestoreOrder& order) {
  if (std::string why = early_refusal(survey, order); !why.empty()) return why;
  const cluster::RestoredShards shards = planned_shards(survey, order);
  const base::Error error = coordinator_refusal(survey, shards);
  if (error || survey.layout.change) return error.text_or_empty();
  return cluster::founding_refusal(survey.layout, survey.reports, shards, reported_code(survey))
      .text_or_empty();
}

void restore(OperatorSession& session, RestoreOrder order,
             std::function<void(bool resharded)> done) {
  find_grid(session,
            [run = std::make_shared<RestoreRun>(session, std::move(order), std::move(done))](
                const Survey& survey) { run->start(survey); });
}

}  // namespace ovid::app
