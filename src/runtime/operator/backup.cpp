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
constexpr std::chrono::seconds kBackupKeepAliveInterval{5};
/// An application stays frozen for at most this long, should the command die.
constexpr std::chrono::seconds kFreezeLease{5};

/// Kept alive by its open request or timer, of which it has one at a time.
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
    cluster::SlotSet slots{};  // that go into the backup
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
    std::stable_partition(shards_.begin(), shards_.end(), [&](const Shard& shard) {
      return !layout.change || !layout.change->goals.contains(shard.group) ||
             cluster::without(layout.change->goals.at(shard.group).slots,
                              layout.groups.at(shard.group).slots)
                 .empty();
    });
    return survey.health().unknown_agent(agent_);
  }

  void attempt(const Survey& survey) {
    if (survey.layout.version > version_) retries_.reset();
    version_ = std::max(version_, survey.layout.version);
    ++transfer_.attempt;
    if (const std::string error = find_leaders(survey); !error.empty()) return retry(error);
    spec_ = survey.layout.spec;
    is_application_ = is_application(survey.layout, agent_);
    freezes_ = is_application_ && shards_.size() > 1 && !awaits_resumption(survey.layout, agent_);
    if (!freezes_) return take_image(0);
    freeze_shards(session_, shards_[0].box, agent_, kFreezeLease,
                  [self = shared_from_this()](const std::string& error) {
                    error.empty() ? self->take_image(0) : self->retry(0, error);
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
  void take_image(std::size_t at) {
    if (at == shards_.size() && freezes_)
      return freeze_shards(
          session_, shards_[0].box, agent_, {},
          [self = shared_from_this()](const std::string&) { self->begin_download(); });
    if (at == shards_.size()) return begin_download();
    session_.ask(shards_[at].box, rpc::BeginBackup{transfer_, shards_[at].group},
                 [self = shared_from_this(), at](const rpc::Response<rpc::BeginBackup>& response) {
                   if (!response.reply) return self->retry(at, response.error);
                   self->shards_[at].image = *response.reply;
                   self->take_image(at + 1);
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
    if (session_.now() < kept_alive_ + kBackupKeepAliveInterval) return;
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
  // Of the current attempt:
  rpc::TransferId transfer_;
  cluster::Spec spec_;
  std::vector<Shard> shards_;
  BackupSummary summary_;
  ChunkVerifier verifier_;
  bool is_application_ = false;
  bool freezes_ = false;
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
