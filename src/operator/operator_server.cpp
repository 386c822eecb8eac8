#include "operator/operator_server.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

#include <fmt/format.h>

#include "drivers/net/now.hpp"
#include "server/service/service_files.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kOperatorCallsMax = 1024;
constexpr std::size_t kTransfersMax = 4;
constexpr std::chrono::seconds kTransferIdleMax{30};
constexpr const char* kTooManyTransfers = "too many backups and restores are in progress";
constexpr const char* kTransferExpired = "the transfer has expired, or the box has restarted";

bool permits(net::Role role, const rpc::Command& command) {
  if (std::holds_alternative<rpc::Status>(command)) return role != net::Role::Box;
  return role == net::Role::Operator || std::holds_alternative<rpc::Join>(command) ||
         std::holds_alternative<rpc::Probe>(command);
}

}  // namespace

OperatorServer::OperatorServer(cluster::Supervisor& supervisor, Host host)
    : supervisor_(supervisor), host_(std::move(host)) {}

void OperatorServer::handle(const net::OperatorRequest& request) {
  if (const std::string response = dispatch(request); !response.empty())
    host_.respond(request.reply_to, response);
}

std::string OperatorServer::dispatch(const net::OperatorRequest& request) {
  const auto decoded = cluster::decode<rpc::Request>(request.body);
  if (!decoded) return rpc::rejection("malformed or unknown request; is the box an older version?");
  if (const auto why = cluster::incompatibility("the command", decoded->levels); !why.empty())
    return rpc::rejection(why);
  if (decoded->service != host_.service || decoded->box != host_.box)
    return rpc::rejection(
        fmt::format("the address belongs to box {} of service {}", host_.box, host_.service));
  const rpc::Command& command = decoded->command;
  if (!permits(request.role, command)) return rpc::rejection(rpc::kNotPermitted);
  return std::visit([&](const auto& each) { return execute(each, request.reply_to); }, command);
}

std::string OperatorServer::execute(const rpc::Join&, const net::ReplyTo&) {
  return rpc::success<rpc::Join>(rpc::Members::of(supervisor_.layout()));
}

std::string OperatorServer::execute(const rpc::Probe& request, const net::ReplyTo&) {
  return rpc::success<rpc::Probe>(probe(request));
}

rpc::Probe::Reply OperatorServer::probe(const rpc::Probe& probe) const {
  const cluster::Layout& layout = supervisor_.layout();
  const Condition box = host_.condition();
  rpc::Probe::Reply reply;
  if (!box.serves && !box.problems.empty() && (layout.grid == 0 || !probe.agent))
    reply.obstacle = box.problems.front();
  else if (layout.grid == 0)
    reply.obstacle = health().founding_obstacle();
  else if (!layout.spec.boxes.contains(host_.box))
    reply.obstacle = "the box was removed from the grid";
  else if (!probe.agent)
    reply.obstacle = health().readiness_obstacle(layout.spec.boxes.at(host_.box));
  else if (layout.spec.agents.contains(*probe.agent))
    reply.obstacle = health().agent_outage(*probe.agent);
  else
    reply = {health().unknown_agent(*probe.agent), true};
  return reply;
}

std::string OperatorServer::execute(const rpc::Status&, const net::ReplyTo&) {
  const Condition box = host_.condition();
  return rpc::success<rpc::Status>(
      {supervisor_.layout(), supervisor_.reports(), box.problems, box.warnings});
}

std::string OperatorServer::execute(const rpc::Call& call, const net::ReplyTo& to) {
  if (calls_.size() >= kOperatorCallsMax) return rpc::rejection("too many open calls");
  if (call.text.size() > agent::kContentsBytesMax) return rpc::rejection("request too large");
  if (const std::string unknown = health().unknown_agent(call.agent); !unknown.empty())
    return rpc::rejection(unknown);
  const std::uint64_t number = ++last_call_;
  const auto on_result = [this, number, to](cluster::Result result) {
    host_.respond(to, rpc::success<rpc::Call>(std::move(result)));
    supervisor_.calls().disconnect(calls_.extract(number).mapped());
  };
  const std::chrono::milliseconds timeout(std::min(call.timeout_ms, rpc::Call::kTimeoutMsMax));
  calls_[number] = supervisor_.calls().connect(call.agent, on_result, timeout);
  supervisor_.calls().call(calls_[number], call.text);
  return {};
}

std::string OperatorServer::execute(const rpc::BeginBackup& begin, const net::ReplyTo& to) {
  supervisor_.backup(begin.group, [this, begin, to](std::optional<cluster::Image> image) {
    if (!image) return host_.respond(to, rpc::rejection("it is no longer the leader"));
    Transfer* transfer = use_transfer(begin.transfer, true);
    if (!transfer) return host_.respond(to, rpc::rejection(kTooManyTransfers));
    host_.respond(to, rpc::success<rpc::BeginBackup>({image->slots, base::size_of(image->values)}));
    transfer->downloads.insert_or_assign(begin.group, ImageSplitter(*std::move(image)));
  });
  return {};
}

std::string OperatorServer::execute(const rpc::Download& download, const net::ReplyTo&) {
  Transfer* transfer = use_transfer(download.transfer, false);
  if (download.group == 0) return rpc::success<rpc::Download>({});
  if (!transfer || !transfer->downloads.contains(download.group))
    return rpc::rejection(kTransferExpired);
  std::string chunk = transfer->downloads.at(download.group).next();
  if (chunk.empty()) transfer->downloads.erase(download.group);
  if (transfer->downloads.empty()) transfer->expires = {};
  return rpc::success<rpc::Download>(std::move(chunk));
}

std::string OperatorServer::execute(const rpc::Upload& upload, const net::ReplyTo&) {
  if (upload.index == 0) transfers_.erase(upload.transfer);
  Transfer* transfer = use_transfer(upload.transfer, upload.index == 0);
  if (!transfer) return rpc::rejection(upload.index == 0 ? kTooManyTransfers : kTransferExpired);
  if (upload.index == transfer->uploaded_chunks++ && transfer->upload.add(upload.chunk))
    return rpc::success<rpc::Upload>({});
  transfer->expires = {};
  return rpc::rejection("a chunk is damaged or out of order");
}

std::string OperatorServer::execute(const rpc::Restore& restore, const net::ReplyTo&) {
  if (supervisor_.layout().token == restore.transfer) return rpc::success<rpc::Restore>({});
  Transfer* transfer = use_transfer(restore.transfer, false);
  if (!transfer) return rpc::rejection(kTransferExpired);
  rpc::Errors refusal;
  if (!partition_all_slots(transfer->upload.images()))
    refusal = {"the data does not cover every hash slot exactly once"};
  else if (const std::string objection = health().restore_objection(restore); !objection.empty())
    refusal = {objection};
  else if (is_coordinator())
    refusal = supervisor_.restore(restore.agent, transfer->upload.images(), restore.transfer);
  if (!refusal.empty()) transfer->expires = {};
  return rpc::success<rpc::Restore>(refusal);
}

std::string OperatorServer::execute(const rpc::Apply& apply, const net::ReplyTo&) {
  const cluster::Layout& layout = supervisor_.layout();
  if (!is_coordinator() || layout.token == apply.token || layout.version != apply.seen)
    return rpc::success<rpc::Apply>({});
  if (parse_applied({apply.target.file}).empty())
    return rpc::success<rpc::Apply>({"the boxes cannot parse this file; upgrade them first"});
  return rpc::success<rpc::Apply>(
      supervisor_.apply(apply.target, apply.seen, apply.delete_data, apply.token));
}

std::string OperatorServer::execute(const rpc::Abort& abort, const net::ReplyTo&) {
  const cluster::Layout& layout = supervisor_.layout();
  const bool applies = is_coordinator() && layout.change && layout.token == abort.token;
  return rpc::success<rpc::Abort>(applies ? supervisor_.abort() : rpc::Errors{});
}

bool OperatorServer::is_coordinator() const {
  const auto box = health().coordinator();
  return box && supervisor_.layout().box_name(*box) == host_.box;
}

/// Extends its lifetime. Null if it has expired, or cannot be created.
OperatorServer::Transfer* OperatorServer::use_transfer(std::uint64_t id, bool create) {
  const base::Time now = net::now();
  expire_transfers(now);
  if (!transfers_.contains(id) && (!create || transfers_.size() >= kTransfersMax)) return nullptr;
  transfers_[id].expires = now + kTransferIdleMax;
  return &transfers_[id];
}

bool OperatorServer::expire_transfers(base::Time now) {
  return 0 < std::erase_if(transfers_, [&](const auto& each) {
           return each.second.expires <= now || each.first == supervisor_.layout().token;
         });
}

}  // namespace ovid::app
