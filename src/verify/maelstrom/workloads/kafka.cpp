#include "verify/maelstrom/workloads/kafka.hpp"

#include <algorithm>

#include "verify/maelstrom/workloads/key_pool.hpp"
#include "verify/maelstrom/workloads/log_checker.hpp"

namespace ovid::maelstrom {
namespace {

constexpr std::size_t kFinalPollKeysMax = 16;
/// The final polls end after this many passes over the keys without progress, a second apart.
constexpr int kFruitlessPollsMax = 10;
constexpr double kClientSeconds = 30;

bool is_offset(const Json& value) {
  return value.is_number_integer() && value < INT64_MAX;
}

bool is_poll_result(const Json& keys) {
  const auto is_entry = [](const Json& each) {
    return each.is_array() && each.size() == 2 && is_offset(each[0]);
  };
  return keys.is_object() && std::all_of(keys.begin(), keys.end(), [&](const Json& entries) {
           return (entries.is_array() || entries.is_null()) &&
                  std::all_of(entries.begin(), entries.end(), is_entry);
         });
}

class KafkaWorkload final : public Workload {
 public:
  explicit KafkaWorkload(const TestOptions& options)
      : keys_(options),
        operations_per_client_(1 + static_cast<std::uint64_t>(kClientSeconds * options.rate)) {
    reply_members_ = {{"send", {"offset", is_offset}},
                      {"poll", {"msgs", is_poll_result}},
                      {"list_committed_offsets", {"offsets", [](const Json& keys) {
                                                    return keys.is_object() &&
                                                           std::all_of(keys.begin(), keys.end(),
                                                                       is_offset);
                                                  }}}};
    final_request = {{"type", "poll"}};
  }

  /// A planned poll lists keys, to which its worker subscribes if it has no subscription yet.
  Json plan(sim::SeededRandom& random) override {
    const bool is_new_client = random.chance(1, operations_per_client_);
    const bool picks_keys = is_new_client || random.chance(1, 64);
    if (!picks_keys && random.chance(1, 2)) {
      const auto [key, value] = keys_.draw_write(random);
      return {{"type", "send"}, {"key", std::to_string(key)}, {"msg", value}};
    }
    std::set<std::string> keys;
    for (auto left = 1 + random.below(4); left > 0; --left)
      keys.insert(std::to_string(keys_.draw_key(random)));
    return {{"type", picks_keys ? "list_committed_offsets" : "poll"},
            {"keys", keys},
            {"forgets", is_new_client}};
  }

  void assign(Operation& operation) override {
    Json& request = operation.request;
    Consumer& own = consumers_[operation.worker];
    if (operation.role == Operation::Role::Final) return assign_final_poll(own, request);
    if (!request.contains("keys")) return;
    if (request.at("forgets") == true) own.next.clear();
    request.erase("forgets");
    if (own.next.empty() || operation.type() != "poll") {
      Offsets before = std::exchange(own.next, {});
      for (const Json& key : request.at("keys"))
        own.next[key.get<std::string>()] = before[key.get<std::string>()];
    }
    if (operation.type() == "poll") request = {{"type", "poll"}, {"offsets", own.next}};
  }

  std::optional<FollowUp> completed(const Operation& operation) override {
    Consumer& own = consumers_[operation.worker];
    if (operation.is_ok("send"))
      raise_to(highest_, operation.request.at("key").get<std::string>(),
               operation.reply.at("offset").get<std::int64_t>());
    Offsets received;
    if (operation.is_ok("poll"))
      for (const auto& [key, entries] : operation.reply.at("msgs").items())
        for (const Json& entry : entries) raise_to(received, key, entry[0].get<std::int64_t>());
    bool has_advanced = false;
    for (const auto& [key, offset] : received)
      has_advanced |= own.next.contains(key) && raise_to(own.next, key, offset + 1);
    if (operation.role == Operation::Role::Final) return next_final_poll(own, has_advanced);
    if (operation.status == Operation::Status::Info) own.next.clear();
    if (received.empty()) return std::nullopt;
    return FollowUp{{{"type", "commit_offsets"}, {"offsets", received}}};
  }

  Json value_of(const Operation& operation, bool is_completion) const override {
    const Json& request = operation.request;
    if (operation.type() == "send")
      return Json::array(
          {{":send", request.at("key"),
            is_completion ? Json::array({operation.reply.at("offset"), request.at("msg")})
                          : request.at("msg")}});
    if (operation.type() != "poll") return Workload::value_of(operation, is_completion);
    return Json::array({is_completion ? Json::array({":poll", operation.reply.at("msgs")})
                                      : Json::array({":poll"})});
  }

  void check(const History& history, Findings& findings) const override {
    check_logs(history, findings);
  }

 private:
  using Offsets = std::map<std::string, std::int64_t>;
  struct Consumer {
    Offsets next;  // the next offset of each subscribed key
    bool is_final = false;
    std::string last_polled;    // the final polls take the keys in turns
    bool has_advanced = false;  // in this turn
    int fruitless_turns = 0;
  };

  static bool raise_to(Offsets& offsets, const std::string& key, std::int64_t offset) {
    std::int64_t& known = offsets.try_emplace(key, offset).first->second;
    return std::exchange(known, std::max(known, offset)) < offset;
  }

  void assign_final_poll(Consumer& own, Json& request) const {
    if (!std::exchange(own.is_final, true)) {
      own.next = highest_;
      for (auto& [key, offset] : own.next) offset = 0;
    }
    Json& offsets = request["offsets"] = Json::object();
    for (auto each = own.next.upper_bound(own.last_polled);
         each != own.next.end() && offsets.size() < kFinalPollKeysMax; ++each)
      offsets[own.last_polled = each->first] = each->second;
  }

  std::optional<FollowUp> next_final_poll(Consumer& own, bool has_advanced) const {
    std::erase_if(own.next,
                  [this](const auto& each) { return each.second > highest_.at(each.first); });
    own.has_advanced |= has_advanced;
    if (own.next.upper_bound(own.last_polled) != own.next.end()) return FollowUp{final_request};
    own.last_polled.clear();
    const bool waits = !std::exchange(own.has_advanced, false);
    if (own.next.empty() || (waits && ++own.fruitless_turns == kFruitlessPollsMax))
      return std::nullopt;
    return FollowUp{final_request, std::chrono::seconds(waits ? 1 : 0)};
  }

  KeyPool keys_;
  const std::uint64_t operations_per_client_;
  std::map<std::size_t, Consumer> consumers_;  // by worker
  Offsets highest_;                            // the highest acknowledged offset of each key
};

}  // namespace

std::unique_ptr<Workload> make_kafka(const TestOptions& options) {
  return std::make_unique<KafkaWorkload>(options);
}

}  // namespace ovid::maelstrom
