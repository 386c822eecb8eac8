#include "runtime/gateways/protocol/split_command.hpp"

#include <cstdint>
#include <map>
#include <utility>

#include "core/agent/callers.hpp"
#include "ovid/agent/state.hpp"

namespace ovid::gateways {

std::optional<std::string> SplitCommand::refusal(const agents::redis::Command& command,
                                                 const resp::Arguments& args) {
  if (command.name != "mset") return std::nullopt;
  if (args.size() % 2 == 0) return resp::arity_error(command.name);
  for (std::size_t i = 2; i < args.size(); i += 2)
    if (args[i].size() > agents::kStoredValueBytesMax)
      return agents::value_too_long_error(agents::kStoredValueBytesMax);
  return std::nullopt;
}

std::vector<std::string> SplitCommand::divide(const agents::redis::Command& command,
                                              const resp::Arguments& args) {
  const auto step = static_cast<std::size_t>(command.keys.step);
  if (args.size() <= 1 + step || !resp::is_one_of(command.name, "mget mset del unlink exists"))
    return {};
  const std::size_t count = (args.size() - 1) / step;
  std::map<std::uint16_t, std::vector<std::size_t>> by_slot;
  for (std::size_t i = 0; i < count; ++i)
    by_slot[agent::hash_slot(args[1 + i * step])].push_back(i);
  if (by_slot.size() == 1) return {};
  writes_ = command.has(agents::redis::kWrite);
  if (command.name == "mget") values_.resize(count);
  std::vector<std::string> parts;
  for (auto& [slot, keys] : by_slot) {
    resp::Arguments part{command.name};
    for (const std::size_t key : keys)
      for (std::size_t i = 1; i <= step; ++i) part.push_back(args[key * step + i]);
    parts.push_back(resp::command(part));
    keys_.push_back(std::move(keys));
  }
  return parts;
}

bool SplitCommand::add(std::string_view reply) {
  const std::vector<std::size_t>& keys = keys_[done_++];
  has_effect_ |= writes_ && (!reply.starts_with('-') || reply.starts_with("-TIMEOUT"));
  value_bytes_ += reply.size();
  if (error_.empty() && reply.starts_with('-')) error_ = reply;
  if (error_.empty() && value_bytes_ > agent::kLargeReplyBytesMax)
    error_ = agents::reply_too_long_error(agent::kLargeReplyBytesMax);
  if (!error_.empty()) return done_ == keys_.size();
  type_ = reply.front();
  sum_ += resp::take_header(reply, type_).value_or(0);
  for (std::size_t i = 0; i < keys.size() && !values_.empty(); ++i) {
    std::string_view rest = reply;
    const auto bytes = resp::take_header(rest, '$');
    values_[keys[i]] = reply.substr(0, reply.find('\n') + 1 + (bytes ? *bytes + 2 : 0));
    reply.remove_prefix(values_[keys[i]].size());
  }
  return done_ == keys_.size();
}

std::string SplitCommand::merge() const {
  if (!error_.empty() && has_effect_ && !error_.starts_with("-TIMEOUT"))
    return "-TIMEOUT outcome unknown: executed only for some keys: " + error_.substr(1);
  if (!error_.empty()) return error_;
  std::string reply = type_ == '+' ? std::string(resp::kOk) : resp::header(type_, sum_);
  for (const std::string& value : values_) reply += value;
  return reply;
}

}  // namespace ovid::gateways
