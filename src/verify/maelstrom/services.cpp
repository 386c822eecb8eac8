#include "verify/maelstrom/services.hpp"

#include <algorithm>
#include <iterator>

namespace ovid::maelstrom {
namespace {

constexpr std::uint64_t kKeptVersions = 32;

Json execute(const Json& request, std::optional<Json>& cell, bool may_create = true) {
  const Json& type = member(request, "type");
  if (type == "write") {
    cell.emplace(member(request, "value"));
    return {{"type", "write_ok"}};
  }
  if (type != "read" && type != "cas") return {};
  const bool creates =
      type == "cas" && may_create && member(request, "create_if_not_exists") == true;
  if (!cell && !creates) return error_body(kKeyDoesNotExist, "key does not exist");
  if (type == "read") return {{"type", "read_ok"}, {"value", *cell}};
  if (cell && *cell != member(request, "from"))
    return error_body(kPreconditionFailed, "current value " + json_text(*cell) + " is not " +
                                               json_text(member(request, "from")));
  cell.emplace(member(request, "to"));
  return {{"type", "cas_ok"}};
}

}  // namespace

Services::Answer Services::answer(const Message& request) {
  const std::string key = json_text(member(request.body, "key"));
  Answer reply;
  if (request.destination == "lin-kv")
    reply.body = execute(request.body, linearizable_[key]);
  else if (request.destination == kSequentialStore)
    reply = answer_sequentially(key, request);
  else if (request.destination == "lww-kv")
    reply.body = execute(request.body, replicas_[random_.below(replicas_.size())][key], false);
  else if (member(request.body, "type") == "ts")
    reply.body = {{"type", "ts_ok"}, {"ts", timestamp_++}};
  if (!reply.body.is_null()) reply.body["in_reply_to"] = member(request.body, "msg_id");
  return reply;
}

/// A request that changes nothing may see any version since its sender's last one.
Services::Answer Services::answer_sequentially(const std::string& key, const Message& request) {
  const std::uint64_t oldest = newest_ - std::min(newest_, kKeptVersions - 1);
  std::uint64_t& position = positions_[request.source];
  position = std::max(position, oldest);
  position += random_.below(newest_ - position + 1);
  auto& versions = versions_[key];
  if (versions.empty()) versions[0];
  versions.erase(versions.begin(), std::prev(versions.upper_bound(oldest)));
  const Cell& seen = std::prev(versions.upper_bound(position))->second;
  Cell tried = seen;
  const Cell& newest = versions.rbegin()->second;
  if (Json reply = execute(request.body, tried); tried == seen)
    return {std::move(reply), seen == newest ? Cell() : newest};
  position = ++newest_;
  return {execute(request.body, versions.emplace(newest_, newest).first->second)};
}

}  // namespace ovid::maelstrom
