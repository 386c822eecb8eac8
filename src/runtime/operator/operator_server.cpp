#include "runtime/operator/operator_server.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "agents/entities/requests.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kOperatorCallsMax = 1024;
constexpr std::size_t kTransfersMax = 4;
constexpr std::chrono::seconds kTransferIdleMax{30};
/// A caller that waits for a reply pings the box several times a second.
constexpr std::chrono::seconds kCallerSilenceMax{10};
constexpr const char* kTooManyTransfers = "too many backups and restores are in progress";
constexpr const char* kTransferExpired = "the transfer has expired, or the box has restarted";
constexpr const char* kIncompleteData = "the data does not cover every hash slot exactly once";
constexpr const char* kChunkOutOfOrder = "a chunk is damaged or out of order";

bool permits(OperatorServer::Role role, const rpc::Command& command) {
  if (std::holds_alternative<rpc::Status>(command)) return role != OperatorServer::Role::Box;
  return role == OperatorServer::Role::Operator || std::holds_alternative<rpc::Join>(command) ||
         std::holds_alternative<rpc::Probe>(command);
}

/// Assigns the uploaded images to the agents. The result is empty if there are too few.
cluster::AgentImages images_by_agent(const rpc::Restore& restore,
                                     std::vector<cluster::Image> images) {
  cluster::AgentImages data;
  for (auto each = restore.further.rbegin(); each != restore.further.rend(); ++each) {
    if (each->images > images.size()) return {};
    const auto first = images.end() - static_cast<std::ptrdiff_t>(each->images);
    data[each->agent].assign(first, images.end());
    images.erase(first, images.end());
  }
  data[restore.agent] = std::move(images);
  return data;
}

bool is_complete(const cluster::RestoredShards& shards) {
  return std::ranges::all_of(shards, [](const auto& agent) {
    std::vector<cluster::Image> images;
    for (const cluster::RestoredShard& shard : agent.second) {
      if (shard.slots.empty()) return false;
      images.push_back({shard.slots});
    }
    return partition_all_slots(images);
  });
}

bool has_agents_of(const rpc::Restore& restore, const cluster::RestoredShards& shards) {
  std::multiset<std::string> named{restore.agent};
  for (const rpc::Restore::Further& each : restore.further) named.insert(each.agent);
  return std::ranges::equal(named, shards, {}, {}, &cluster::RestoredShards::value_type::first);
}

}  // namespace

OperatorServer::OperatorServer(cluster::Supervisor& supervisor, Host host)
    : supervisor_(supervisor), host_(std::move(host)) {}

void OperatorServer::handle(std::string_view request, const Sender& sender) {
  for (auto& [number, call] : calls_)
    if (call.sender.connection == sender.connection) call.heard_at = host_.now();
  if (const std::string response = dispatch(request, sender); !response.empty())
    sender.respond(response);
}

bool OperatorServer::tick() {
  std::vector<std::uint64_t> abandoned;
  for (const auto& [number, call] : calls_)
    if (host_.now() > call.heard_at + kCallerSilenceMax) abandoned.push_back(number);
  for (const std::uint64_t number : abandoned)
    finish_call(number, {cluster::Outcome::Unknown, "the box has lost contact with the caller"});
  expire_transfers();
  if (end_of_released_.use_count() != 1) return false;
  end_of_released_.reset();
  return true;
}

std::string OperatorServer::dispatch(std::string_view request, const Sender& sender) {
  const auto decoded = cluster::decode<rpc::Request>(request);
  if (!decoded) return rpc::rejection("malformed or unknown request; is the box an older version?");
  if (const auto why = cluster::incompatibility("the command", decoded->levels); !why.empty())
    return rpc::rejection(why);
  if (decoded->service != host_.service || decoded->box != host_.box)
    return rpc::rejection(
        fmt::format("the address belongs to box {} of service {}", host_.box, host_.service));
  const rpc::Command& command = decoded->command;
  if (!permits(sender.role, command)) return rpc::rejection(rpc::kNotPermitted);
  // A box that is too old may still find the grid. It then exits with the reason.
  if (const cluster::Level level = supervisor_.layout().level;
      level > decoded->levels.max && !permits(Role::Box, command))
    return rpc::rejection(fmt::format(
        "the grid is at level {}, but this command supports at most level {}; upgrade Ovid here",
        level, decoded->levels.max));
  return std::visit([&](const auto& each) { return execute(each, sender); }, command);
}

std::string OperatorServer::execute(const rpc::Join&, const Sender&) {
  return rpc::success<rpc::Join>(rpc::Members::of(supervisor_.layout()));
}

std::string OperatorServer::execute(const rpc::Probe& request, const Sender&) {
  return rpc::success<rpc::Probe>(probe(request));
}

rpc::Probe::Reply OperatorServer::probe(const rpc::Probe& request) const {
  const cluster::Layout& layout = supervisor_.layout();
  const Condition box = host_.condition();
  rpc::Probe::Reply reply;
  if (!box.serves && !box.problems.empty() && (layout.grid == 0 || !request.agent || !box.forwards))
    reply.obstacle = box.problems.front();
  else if (layout.grid == 0)
    reply.obstacle = health().founding_obstacle();
  else if (!layout.spec.boxes.contains(host_.box))
    reply.obstacle = "the box was removed from the grid";
  else if (!request.agent)
    reply.obstacle = health().readiness_obstacle(layout.spec.boxes.at(host_.box));
  else if (layout.spec.agents.contains(*request.agent))
    reply.obstacle = health().agent_outage(*request.agent);
  else
    reply = {health().unknown_agent(*request.agent), true};
  return reply;
}

std::string OperatorServer::execute(const rpc::Status& status, const Sender&) {
  if (status.requests_progress) supervisor_.request_progress();
  const Condition box = host_.condition();
  rpc::Status::Reply reply{supervisor_.layout(), supervisor_.refreshed_reports(), box.problems,
                           box.warnings};
  reply.reads = supervisor_.joined_reads();
  for (const auto& [group, metrics] : supervisor_.metrics()) reply.reads[group] += metrics.reads;
  if (host_.traffic) reply.traffic = host_.traffic();
  reply.workers = box.workers;
  reply.unusable_gateways = box.unusable_gateways;
  reply.has_starting_worker = box.has_starting_worker;
  if (status.is_brief) {
    reply.layout = {.grid = reply.layout.grid, .version = reply.layout.version};
    reply.omitted.emplace();
    for (const auto& [number, report] : reply.reports)
      if (report.box != host_.box) reply.omitted->push_back(number);
    for (const cluster::BoxNumber number : *reply.omitted) reply.reports.erase(number);
  }
  return rpc::success<rpc::Status>(std::move(reply));
}

std::string OperatorServer::execute(const rpc::Call& call, const Sender& sender) {
  if (calls_.size() >= kOperatorCallsMax) return rpc::rejection("too many open calls");
  if (call.text.size() > agent::kContentsBytesMax) return rpc::rejection("request too large");
  if (const std::string unknown = health().unknown_agent(call.agent); !unknown.empty())
    return rpc::rejection(unknown);
  if (const Condition box = host_.condition(); !box.forwards)
    return rpc::rejection(box.problems.front());
  const std::uint64_t number = ++last_call_;
  const std::chrono::milliseconds timeout(std::min(call.timeout_ms, rpc::Call::kTimeoutMsMax));
  const base::ClientId client = supervisor_.calls().connect(
      call.agent, std::bind_front(&OperatorServer::finish_call, this, number), timeout);
  const bool is_metered = host_.meter && !call.text.starts_with(entities::kRequestMark);
  calls_[number] = {
      client, sender, host_.now(),
      entities::MeteredCall(is_metered ? host_.meter(call.agent) : nullptr, call.text)};
  supervisor_.calls().call(client, call.text);
  return {};
}

void OperatorServer::finish_call(std::uint64_t number, cluster::Result result) {
  const auto call = calls_.extract(number);
  call.mapped().metered.end(result);
  call.mapped().metered.count();
  call.mapped().sender.respond(rpc::success<rpc::Call>(std::move(result)));
  supervisor_.calls().disconnect(call.mapped().client);
}

std::string OperatorServer::execute(const rpc::BeginBackup& begin, const Sender& sender) {
  using Capture = cluster::Supervisor::Capture;
  supervisor_.backup(begin.group, [this, begin, sender](std::optional<Capture> capture) {
    if (!capture) return sender.respond(rpc::rejection("it is no longer the leader"));
    const rpc::BeginBackup::Reply reply{
        capture->coverage, base::size_of(capture->image.values) + capture->image.rest.bytes()};
    if (!reply.coverage.served.empty() || reply.coverage.leaving) {
      Transfer* transfer = use_transfer(begin.transfer, true);
      if (!transfer) return sender.respond(rpc::rejection(kTooManyTransfers));
      transfer->downloads.emplace(begin.group,
                                  ImageSplitter(std::move(capture->image), host_.chunk_bytes));
    }
    sender.respond(rpc::success<rpc::BeginBackup>(reply));
  });
  return {};
}

std::string OperatorServer::execute(const rpc::Download& download, const Sender&) {
  Transfer* transfer = use_transfer(download.transfer, false);
  if (download.group == 0) return rpc::success<rpc::Download>({});
  if (!transfer || !transfer->downloads.contains(download.group))
    return rpc::rejection(kTransferExpired);
  ImageSplitter& image = transfer->downloads.at(download.group);
  if (download.index != image.next_index()) return rpc::rejection(kChunkOutOfOrder);
  if (download.index == 0) image.set_slots(download.slots);
  std::string chunk = image.next();
  if (image.finished()) transfer->downloads.erase(download.group);
  if (transfer->downloads.empty()) transfer->expires = {};
  return rpc::success<rpc::Download>(std::move(chunk));
}

std::string OperatorServer::execute(const rpc::Upload& upload, const Sender&) {
  Transfer* transfer = use_transfer(upload.transfer, upload.index == 0);
  if (!transfer) return rpc::rejection(upload.index == 0 ? kTooManyTransfers : kTransferExpired);
  if (upload.index == transfer->uploaded_chunks++ && transfer->upload.add(upload.chunk))
    return rpc::success<rpc::Upload>({});
  transfer->expires = {};
  return rpc::rejection(kChunkOutOfOrder);
}

std::string OperatorServer::execute(const rpc::Stage& stage, const Sender&) {
  if (supervisor_.layout().token == stage.transfer.command) return rpc::success<rpc::Stage>({true});
  Transfer* transfer = use_transfer(stage.transfer, false);
  if (!transfer) return rpc::success<rpc::Stage>({});
  const std::vector<cluster::Image>& images = transfer->upload.images();
  if (stage.shards.empty() || images.size() != stage.agents.size()) {
    transfer->expires = {};
    return rpc::success<rpc::Stage>({});
  }
  if (!is_complete(stage.shards)) return rpc::success<rpc::Stage>({true, {kIncompleteData}});
  if (supervisor_.layout().version != stage.seen)
    return rpc::rejection("the boxes do not agree on the layout yet");
  cluster::AgentImages own;
  for (std::size_t i = 0; i < images.size(); ++i) own[stage.agents[i]].push_back(images[i]);
  return rpc::success<rpc::Stage>(
      {true, supervisor_.stage(stage.shards, std::move(own), stage.transfer.command)});
}

std::string OperatorServer::execute(const rpc::Restore& restore, const Sender&) {
  const std::uint64_t token = restore.transfer.command;
  if (supervisor_.layout().token == token) return rpc::success<rpc::Restore>({});
  Transfer* transfer = restore.shards.empty() ? use_transfer(restore.transfer, false) : nullptr;
  if (restore.shards.empty() && !transfer) return rpc::rejection(kTransferExpired);
  if (!is_coordinator() || supervisor_.layout().version != restore.seen)
    return rpc::success<rpc::Restore>({});
  const auto own =
      transfer ? images_by_agent(restore, transfer->upload.images()) : cluster::AgentImages();
  const auto shards = transfer ? cluster::shards_of(own, {}) : restore.shards;
  rpc::Errors refusal;
  if (!has_agents_of(restore, shards) || !is_complete(shards))
    refusal = {kIncompleteData};
  else if (const std::string objection = health().restore_objection(restore); !objection.empty())
    refusal = {objection};
  else if (transfer)
    refusal = supervisor_.restore(own, restore.delete_data, token);
  else
    refusal = supervisor_.restore_staged(shards, restore.delete_data, token);
  if (transfer && !refusal.empty()) transfer->expires = {};
  return rpc::success<rpc::Restore>(refusal);
}

std::string OperatorServer::execute(const rpc::Apply& apply, const Sender&) {
  const cluster::Layout& layout = supervisor_.layout();
  if (!is_coordinator() || layout.token == apply.token || layout.version != apply.seen)
    return rpc::success<rpc::Apply>({});
  if (const std::string objection = host_.objection_to(apply.target.file); !objection.empty())
    return rpc::success<rpc::Apply>({objection});
  return rpc::success<rpc::Apply>(
      supervisor_.apply(apply.target, apply.seen, apply.delete_data, apply.token, apply.rebalance));
}

std::string OperatorServer::execute(const rpc::Abort& abort, const Sender&) {
  const cluster::Layout& layout = supervisor_.layout();
  const bool applies = is_coordinator() && layout.change && layout.token == abort.token;
  return rpc::success<rpc::Abort>(applies ? supervisor_.abort() : rpc::Errors{});
}

std::string OperatorServer::execute(const rpc::Upgrade& upgrade, const Sender&) {
  const bool applies = is_coordinator() && supervisor_.layout().version == upgrade.seen;
  return rpc::success<rpc::Upgrade>(applies ? supervisor_.upgrade(upgrade.level, upgrade.token)
                                            : rpc::Errors{});
}

std::string OperatorServer::execute(const rpc::Resume& resume, const Sender&) {
  const bool applies = is_coordinator() && supervisor_.layout().version == resume.seen;
  return rpc::success<rpc::Resume>(applies ? supervisor_.resume(resume.agent) : rpc::Errors{});
}

std::string OperatorServer::execute(const rpc::Purge& purge, const Sender&) {
  const cluster::Version version = supervisor_.layout().version;
  if (version < purge.seen) return rpc::rejection("it has missed a change of the service");
  // A change may copy data to a box that has already been purged.
  if (version > purge.seen) return rpc::success<rpc::Purge>({true, "a change has begun meanwhile"});
  for (const auto& [number, report] : supervisor_.reports())
    if (report.box == host_.box && report.disk == cluster::DiskHealth::Blocked)
      return rpc::rejection("its disk is blocked");
  cluster::PurgeStatus status = supervisor_.purge(purge.token);
  if (status.has_ended && status.obstacle.empty() && host_.retired_directory)
    if (const std::string path = host_.retired_directory(); !path.empty())
      status.obstacle = "a removed box has left " + path + "; delete that directory";
  return rpc::success<rpc::Purge>(std::move(status));
}

bool OperatorServer::is_coordinator() const {
  const auto box = health().coordinator();
  return box && supervisor_.layout().box_name(*box) == host_.box;
}

/// Extends its lifetime. Null if it has expired, has been superseded, or cannot be created.
OperatorServer::Transfer* OperatorServer::use_transfer(const rpc::TransferId& id, bool create) {
  expire_transfers();
  if (!transfers_.contains(id.command) && (!create || transfers_.size() >= kTransfersMax))
    return nullptr;
  Transfer& transfer = transfers_[id.command];
  if (create && id.attempt > transfer.attempt) {
    release(transfer);
    transfer = {id.attempt, supervisor_.layout().token};
  }
  if (id.attempt != transfer.attempt) return nullptr;
  transfer.expires = host_.now() + kTransferIdleMax;
  return &transfer;
}

void OperatorServer::expire_transfers() {
  const std::uint64_t token = supervisor_.layout().token;
  for (auto next = transfers_.begin(); next != transfers_.end();) {
    const auto each = next++;
    auto& [command, transfer] = *each;
    // The command of a restore gives up once any other change has begun.
    const bool is_obsolete =
        command == token || (transfer.uploaded_chunks > 0 && transfer.last_change != token);
    if (!is_obsolete && transfer.expires > host_.now()) continue;
    supervisor_.unstage(command);
    release(transfer);
    transfers_.erase(each);
  }
}

void OperatorServer::release(Transfer& transfer) {
  if (transfer.attempt == 0) return;
  base::PieceStream values = transfer.upload.abandon();
  for (auto& [group, image] : transfer.downloads) values.append(image.abandon());
  end_of_released_ = std::make_shared<char>();
  values.append(base::Rope{base::Bytes(end_of_released_, {})});
  supervisor_.release(std::move(values));
}

}  // namespace ovid::app
