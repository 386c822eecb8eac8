#include "operator/restore.hpp"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "cluster/layout/upgrade.hpp"
#include "config/topology.hpp"
#include "core/base/cannot_start.hpp"
#include "kvs/salvage.hpp"
#include "operator/changes.hpp"
#include "operator/image_chunks.hpp"
#include "operator/sizes.hpp"

namespace ovid::app {
namespace {

/// Kept alive by its open request or timer, of which it has one at a time.
class RestoreRun : public std::enable_shared_from_this<RestoreRun> {
 public:
  RestoreRun(OperatorSession& session, RestoreOrder order, std::function<void(bool)> done)
      : session_(session),
        images_(std::move(order.images)),
        chunk_bytes_(order.chunk_bytes),
        done_(std::move(done)),
        bytes_(bytes_in(images_)),
        request_{{session.new_token()}, order.agent, order.type, order.delete_data} {}

  void start(const Survey& survey) {
    const GridHealth health = survey.health();
    // Rebuilding a lost controller aborts its change.
    if (survey.layout.change && !health.has_lost_controller()) refuse_on({kChangeInProgress});
    if (const std::string objection = health.restore_objection(request_); !objection.empty())
      refuse_on({objection});
    // The box would refuse only after the upload, and one of 0.3.0 without the remedy.
    for (const cluster::Image& each : images_)
      if (each.level > survey.layout.level)
        refuse_on({cluster::data_too_new(each.level, survey.layout.level)});
    if (!health.coordinator()) refuse_on({health.group_outage(survey.layout.controller())});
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
    return splitter_.emplace(images_[next_image_++], chunk_bytes_).next();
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
        "the restore was aborted by an operator, by the loss of a disk, or because the agent "
        "cannot start from this data (see the logs of the boxes); the previous data is kept");
  }

  OperatorSession& session_;
  std::vector<cluster::Image> images_;  // until the change has begun
  const std::size_t chunk_bytes_;
  const std::function<void(bool)> done_;
  const std::uint64_t bytes_;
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

void restore(OperatorSession& session, RestoreOrder order,
             std::function<void(bool resharded)> done) {
  for (cluster::Image& image : order.images) prepare_for_restore(order.type, image);
  find_grid(session,
            [run = std::make_shared<RestoreRun>(session, std::move(order), std::move(done))](
                const Survey& survey) { run->start(survey); });
}

}  // namespace ovid::app
