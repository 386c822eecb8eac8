#include "runtime/operator/backup.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/images.hpp"
#include "core/base/cannot_start.hpp"
#include "runtime/operator/applications.hpp"
#include "runtime/operator/changes.hpp"
#include "runtime/operator/image_chunks.hpp"
#include "runtime/operator/sizes.hpp"

namespace ovid::app {
namespace {

constexpr std::chrono::seconds kBackupRetryLimit{40};
/// An application stays frozen for this long, should the command die in its first attempt.
constexpr std::chrono::seconds kFreezeLease{5};

/// Its open requests or its timer keep it alive.
class BackupRun : public std::enable_shared_from_this<BackupRun> {
 public:
  BackupRun(OperatorSession& session, std::string agent, BackupOutput output)
      : session_(session),
        agent_(std::move(agent)),
        output_(std::move(output)),
        retries_(session.transport(), kBackupRetryLimit),
        transfer_{session.new_token()} {}

  void start(const Survey& survey) {
    if (const std::string error = find_leaders(survey); !error.empty())
      throw base::CannotStart(error);
    if (!survey.layout.spec.agents.at(agent_).is_durable())
      throw base::CannotStart(agent_ + " has no durable state to back up");
    attempt(survey);
  }

 private:
  struct Shard {
    cluster::GroupId group = 0;
    std::string box{};
    rpc::BeginBackup::Reply image{};
    cluster::SlotSet slots{};  // The slots that go into the backup.
  };

  /// Shards that are gaining slots come last, so that a slot which moves meanwhile is seen twice
  /// rather than never.
  std::string find_leaders(const Survey& survey) {
    const cluster::Layout& layout = survey.layout;
    if (layout.grid == 0) return survey.obstacle();
    shards_.clear();
    for (const auto& [group, plan] : layout.groups) {
      if (plan.agent != agent_ || plan.restored) continue;
      if (const auto leader = cluster::leader_of(survey.reports, group))
        shards_.push_back({group, layout.box_name(*leader)});
      else if (!plan.slots.empty())
        return survey.health().group_outage(group);
    }
    const auto gaining =
        std::stable_partition(shards_.begin(), shards_.end(), [&](const Shard& shard) {
          return !layout.change || !layout.change->goals.contains(shard.group) ||
                 cluster::without(layout.change->goals.at(shard.group).slots,
                                  layout.groups.at(shard.group).slots)
                     .empty();
        });
    first_gaining_ = static_cast<std::size_t>(gaining - shards_.begin());
    return survey.health().unknown_agent(agent_);
  }

  void attempt(const Survey& survey) {
    if (survey.layout.version > version_) retries_.reset();
    version_ = std::max(version_, survey.layout.version);
    ++transfer_.attempt;
    if (const std::string error = find_leaders(survey); !error.empty()) return retry(error);
    spec_ = survey.layout.spec;
    is_application_ = is_application(survey.layout, agent_);
    const bool freezes =
        is_application_ && shards_.size() > 1 && !awaits_resumption(survey.layout, agent_);
    frozen_ = freezes ? shard_contacts(survey, agent_) : ShardContacts();
    frozen_at_ = session_.now();
    freeze_shards(session_, frozen_, agent_, lease_,
                  [self = shared_from_this()](const std::string& error) {
                    error.empty() ? self->take_images(0, self->first_gaining_) : self->thaw(error);
                  });
  }

  void retry(const std::string& error) {
    retries_.failed(error);
    session_.after(kGridPollInterval, [self = shared_from_this()] {
      self->session_.survey([self](const Survey& survey) { self->attempt(survey); });
    });
  }
  void retry(std::size_t at, const std::string& error) {
    retry(fmt::format("box {}: {}", shards_[at].box, error));
  }

  /// All images are taken before the first is downloaded, so that they are close in time.
  void take_images(std::size_t first, std::size_t end) {
    BoxRequests<rpc::BeginBackup> requests;
    for (std::size_t at = first; at < end; ++at)
      requests.emplace_back(shards_[at].box, rpc::BeginBackup{transfer_, shards_[at].group});
    session_.ask_all(requests, std::bind_front(&BackupRun::note_images, shared_from_this(), first));
  }

  void note_images(std::size_t at, const std::vector<rpc::Response<rpc::BeginBackup>>& responses) {
    for (const auto& [reply, error] : responses) {
      if (!reply) return thaw(fmt::format("box {}: {}", shards_[at].box, error));
      shards_[at++].image = *reply;
    }
    if (at < shards_.size()) return take_images(at, shards_.size());
    // If the lease was too short for this network, that of the next attempt is not.
    if (const base::Duration took = session_.now() - frozen_at_; took > lease_) lease_ = 2 * took;
    thaw({});
  }

  /// Ends the freeze, and then the attempt too if it has an error.
  void thaw(const std::string& error) {
    freeze_shards(session_, frozen_, agent_, {},
                  [self = shared_from_this(), error](const std::string&) {
                    error.empty() ? self->begin_download() : self->retry(error);
                  });
  }

  void begin_download() {
    std::vector<cluster::Coverage> images;
    for (const Shard& shard : shards_) images.push_back(shard.image.coverage);
    const auto chosen = choose_slots(images);
    if (!chosen) return retry(agent_ + " is being resharded, restored or removed");
    for (std::size_t i = 0; i < shards_.size(); ++i) shards_[i].slots = (*chosen)[i];
    std::erase_if(shards_, [](const Shard& shard) { return shard.slots.empty(); });
    summary_ = {0, shards_.size()};
    for (const Shard& shard : shards_) summary_.bytes += shard.image.bytes;
    downloaded_ = 0;
    verifier_ = {};
    lanes_ = {};
    page_.clear();
    kept_alive_ = session_.now();
    output_.begin(spec_);
    download(0, 0);
  }

  void download(std::size_t at, std::uint64_t index) {
    if (at == shards_.size()) {
      // A failover, a move or the end of the lease may have ended the freeze early.
      const std::string objection = lanes_.objection();
      return objection.empty() ? output_.commit(summary_) : retry(objection);
    }
    keep_alive();
    session_.ask(shards_[at].box,
                 rpc::Download{transfer_, shards_[at].group, index, shards_[at].slots},
                 [self = shared_from_this(), at, index](const rpc::Response<rpc::Download>& got) {
                   got.reply ? self->store(at, index, *got.reply) : self->retry(at, got.error);
                 });
  }

  void store(std::size_t at, std::uint64_t index, const std::string& chunk) {
    const std::optional<ImageChunk> contents = verifier_.add(chunk);
    if (!contents) return retry(at, "a chunk is damaged or out of order");
    if (is_application_) audit(*contents);
    output_.append(chunk);
    downloaded_ += chunk.size();
    session_.transport().show(format_progress("downloading", downloaded_, summary_.bytes));
    verifier_.is_inside_image() ? download(at, index + 1) : download(at + 1, 0);
  }

  void audit(const ImageChunk& chunk) {
    for (const ValueFragment& fragment : chunk.fragments) {
      page_ += fragment.bytes;
      if (fragment.ends_value) lanes_.add(std::exchange(page_, {}), chunk.slots);
    }
  }

  /// For the images that wait for their turn.
  void keep_alive() {
    if (session_.now() < kept_alive_ + kTransferKeepAliveInterval) return;
    kept_alive_ = session_.now();
    std::set<std::string> boxes;
    for (const Shard& shard : shards_)
      if (boxes.insert(shard.box).second)
        session_.transport().send(shard.box, rpc::Download{transfer_}, kRequestTimeout);
  }

  OperatorSession& session_;
  const std::string agent_;
  const BackupOutput output_;
  RetryBudget retries_;
  cluster::Version version_ = 0;  // of the latest layout seen
  base::Duration lease_ = kFreezeLease;
  // Of the current attempt:
  rpc::TransferId transfer_;
  cluster::Spec spec_;
  std::vector<Shard> shards_;
  std::size_t first_gaining_ = 0;
  BackupSummary summary_;
  ChunkVerifier verifier_;
  bool is_application_ = false;
  ShardContacts frozen_;
  base::Time frozen_at_{};
  entities::LaneAudit lanes_;
  std::string page_;  // the beginning of one that spans chunks
  std::uint64_t downloaded_ = 0;
  base::Time kept_alive_{};
};

}  // namespace

void back_up(OperatorSession& session, const std::string& agent, BackupOutput output) {
  find_grid(session, [run = std::make_shared<BackupRun>(session, agent, std::move(output))](
                         const Survey& survey) { run->start(survey); });
}

std::optional<std::vector<cluster::SlotSet>> choose_slots(
    const std::vector<cluster::Coverage>& images) {
  // The donor's copy of moving slots is current only until the recipient begins to serve them,
  // which it does under a layout after the one that began the move.
  const auto is_current = [&](const cluster::SlotMove& move) {
    return std::ranges::any_of(images, [&](const cluster::Coverage& other) {
      return other.group == move.to && other.version <= move.id;
    });
  };
  std::vector<cluster::SlotSet> chosen;
  cluster::SlotSet missing(1);
  for (const cluster::Coverage& image : images) {
    cluster::SlotSet slots = image.served;
    if (image.leaving && is_current(*image.leaving))
      slots = cluster::with(slots, image.leaving->slots);
    chosen.push_back(cluster::without(slots, cluster::without(slots, missing)));
    missing = cluster::without(missing, slots);
  }
  return missing.empty() ? std::optional(chosen) : std::nullopt;
}

}  // namespace ovid::app
