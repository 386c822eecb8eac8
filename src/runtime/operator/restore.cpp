#include "runtime/operator/restore.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>

#include "agents/entities/images.hpp"
#include "agents/kvs/salvage.hpp"
#include "core/base/cannot_start.hpp"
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

cluster::AgentImages images_of(const RestoreOrder& order) {
  cluster::AgentImages data;
  for (const RestoredAgent& each : order.agents) data[each.agent] = each.images;
  return data;
}

/// What is checked before the upload. The box checks the rest.
std::string early_refusal(const Survey& survey, const RestoreOrder& order) {
  const GridHealth health = survey.health();
  // Rebuilding a lost controller aborts its change.
  if (survey.layout.change && !health.has_lost_controller()) return kChangeInProgress;
  std::string why = health.restore_objection(request_for(order, 0));
  // The box would refuse only after the upload, and one of an earlier release without the remedy.
  if (why.empty()) why = cluster::restore_refusal(survey.layout, images_of(order));
  for (const RestoredAgent& each : order.agents)
    if (why.empty() && is_application(survey.layout, each.agent)) {
      entities::LaneAudit lanes;
      lanes.add(each.images);
      why = lanes.objection();
    }
  if (why.empty() && !health.coordinator()) why = health.group_outage(survey.layout.controller());
  return why;
}

/// Kept alive by its open request or timer, of which it has one at a time.
class RestoreRun : public std::enable_shared_from_this<RestoreRun> {
 public:
  RestoreRun(OperatorSession& session, RestoreOrder order, std::function<void(bool)> done)
      : session_(session),
        order_(std::move(order)),
        done_(std::move(done)),
        request_(request_for(order_, session.new_token())) {}

  void start(const Survey& survey) {
    if (const std::string why = early_refusal(survey, order_); !why.empty()) refuse_on({why});
    for (RestoredAgent& each : order_.agents) {
      if (!is_application(survey.layout, each.agent) || !counts_age_of_images(survey))
        for (cluster::Image& image : each.images) prepare_for_restore(each.type, image);
      std::ranges::move(each.images, std::back_inserter(images_));
    }
    bytes_ = bytes_in(images_);
    before_ = survey.layout;
    const auto self = shared_from_this();
    begin_change(session_, before_, request_.transfer.command,
                 std::bind_front(&RestoreRun::submit, self),
                 std::bind_front(&RestoreRun::follow, self));
  }

 private:
  void submit(const Survey& survey, const std::string& box, const OnAttempt& done) {
    request_.seen = survey.layout.version;
    if (std::exchange(uploaded_to_, {}) == box) return request(box, done);
    ++request_.transfer.attempt;
    next_image_ = 0;
    splitter_.reset();
    uploaded_ = 0;
    upload(box, 0, done);
  }

  /// Empty after the last chunk of the last image.
  std::string next_chunk() {
    std::string chunk = splitter_ ? splitter_->next() : "";
    if (!chunk.empty() || next_image_ == images_.size()) return chunk;
    return splitter_.emplace(images_[next_image_++], order_.chunk_bytes).next();
  }

  void upload(const std::string& box, std::uint64_t index, const OnAttempt& done) {
    std::string chunk = next_chunk();
    if (chunk.empty()) return request(box, done);
    uploaded_ += chunk.size();
    session_.ask(
        box, rpc::Upload{request_.transfer, index, std::move(chunk)},
        [self = shared_from_this(), box, index, done](const rpc::Response<rpc::Upload>& response) {
          if (!response.reply) return done(response.error);
          self->session_.transport().show(
              format_progress("uploading to box " + box, self->uploaded_, self->bytes_));
          self->upload(box, index + 1, done);
        });
  }

  void request(const std::string& box, const OnAttempt& done) {
    session_.ask(box, request_,
                 [self = shared_from_this(), box, done](const rpc::Response<rpc::Restore>& got) {
                   if (got.reply) {
                     refuse_on(*got.reply);
                     self->uploaded_to_ = box;
                   }
                   done(got.error);
                 });
  }

  void follow(const cluster::Layout& begun) {
    images_.clear();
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
        "the restore was aborted by an operator, by the loss of a disk, or because an agent "
        "cannot start from this data (see the logs of the boxes); the previous data is kept");
  }

  OperatorSession& session_;
  RestoreOrder order_;                  // start() takes its images
  std::vector<cluster::Image> images_;  // of all agents, until the change has begun
  const std::function<void(bool)> done_;
  std::uint64_t bytes_ = 0;
  rpc::Restore request_;
  cluster::Layout before_;
  std::string uploaded_to_;  // the box that has the images of the current attempt
  std::size_t next_image_ = 0;
  std::optional<ImageSplitter> splitter_;
  std::uint64_t uploaded_ = 0;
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
  const cluster::Layout& layout = survey.layout;
  if (std::string why = early_refusal(survey, order); !why.empty()) return why;
  if (survey.health().has_lost_controller())
    if (const rpc::Errors found = cluster::rebuild_objections(layout, survey.reports);
        !found.empty())
      return found.front();
  const auto founder = survey.health().coordinator();
  // The layout that the abort of a change will leave is not known.
  if (layout.change || !founder) return {};
  // A box reports the versions of only those agents that it hosts.
  std::map<std::string, cluster::Kind> code;
  for (const auto& [group, plan] : layout.groups)
    if (const auto* replica = cluster::status_of(survey.reports, *founder, group))
      code[plan.agent].version = replica->code.version;
  return cluster::restore_refusal(
      layout, survey.reports, images_of(order), *founder,
      [&](const std::string& agent) { return code.contains(agent) ? &code.at(agent) : nullptr; });
}

void restore(OperatorSession& session, RestoreOrder order,
             std::function<void(bool resharded)> done) {
  find_grid(session,
            [run = std::make_shared<RestoreRun>(session, std::move(order), std::move(done))](
                const Survey& survey) { run->start(survey); });
}

}  // namespace ovid::app
