#include "agents/kinds/examples/stock.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "core/base/fields.hpp"

namespace ovid::examples {
namespace {

struct StockRequest {
  explicit StockRequest(std::string_view text) {
    base::FieldReader words(text);
    verb = words.word();
    item = words.word();
    if (verb == "take") order = words.word();
    if (!words.complete()) verb = {};
  }
  std::string_view verb;
  std::string item;
  std::string order;
};

/// Checkpoints, appends and exported pieces have one format: "ITEM COUNT ITEM COUNT ...".
class Stock final : public agent::Agent, public agent::Shardable {
 public:
  bool needs_store() const override { return true; }

  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* start = std::get_if<agent::Start>(&event)) {
      load(start->recovered->checkpoint.value_or(""));
      for (const std::string_view value : start->recovered->appended) load(value);
      appends_ = start->recovered->appended.size();
    } else if (const auto* request = std::get_if<agent::Delivery>(&event)) {
      effects.send(agent::Route{{request->port.value}},
                   serve(StockRequest(request->contents), effects));
    }
  }

  base::Rope export_slots(agent::SlotRange slots) const override {
    return {base::Bytes::of(dump(slots))};
  }
  void import_piece(std::string_view piece, agent::Effects& effects) override {
    store(piece, effects);
  }
  void drop_slots(agent::SlotRange slots, agent::Effects& effects) override {
    std::erase_if(counts_,
                  [&](const auto& each) { return slots.contains(agent::hash_slot(each.first)); });
    effects.checkpoint(dump({}));
  }

 private:
  std::string serve(const StockRequest& request, agent::Effects& effects) {
    std::uint64_t count = counts_.contains(request.item) ? counts_.at(request.item) : 0;
    if (request.verb == "add") store(fmt::format("{} {}", request.item, ++count), effects);
    if (request.verb == "add" || request.verb == "count") return std::to_string(count);
    if (request.verb != "take") return "usage: add ITEM | count ITEM | take ITEM ORDER";
    if (count == 0) return request.order + " sold out";
    store(fmt::format("{} {}", request.item, count - 1), effects);
    return request.order + " confirmed";
  }

  void store(std::string_view value, agent::Effects& effects) {
    load(value);
    if (++appends_ <= counts_.size()) return effects.append(value);
    effects.checkpoint(dump({}));
    appends_ = 0;
  }

  void load(std::string_view value) {
    for (base::FieldReader from(value); from.more();) {
      const std::string item(from.word());
      counts_[item] = from.number();
    }
  }

  std::string dump(agent::SlotRange slots) const {
    base::FieldWriter to;
    for (const auto& [item, count] : counts_)
      if (slots.contains(agent::hash_slot(item))) to.word(item).number(count);
    return to.take();
  }

  std::map<std::string, std::uint64_t> counts_;
  std::size_t appends_ = 0;  // since the last checkpoint
};

/// All shards together answer as one inventory would.
class StockInvariants final : public agent::Promises {
 public:
  std::string invariant_names() const override { return "no item is lost or sold twice"; }
  void turn_of(std::uint16_t agent) override { agent_ = agent; }

  void event(const agent::Event& event) override {
    const auto* delivery = std::get_if<agent::Delivery>(&event);
    if (!delivery) return;
    const StockRequest request(delivery->contents);
    int& count = counts_[{agent_, request.item}];
    if (request.verb == "add") expected_ = std::to_string(++count);
    if (request.verb != "take") return;
    expected_ = request.order + (count > 0 ? " confirmed" : " sold out");
    count = std::max(count - 1, 0);
  }

  void effect(const agent::Effect& effect) override {
    const auto* reply = std::get_if<agent::Send>(&effect);
    if (reply && !expected_.empty() && reply->contents != expected_)
      broken("replied " + reply->contents + " instead of " + expected_);
  }

  void stepped() override { expected_.clear(); }

 private:
  std::uint16_t agent_ = 0;
  std::map<std::pair<std::uint16_t, std::string>, int> counts_;
  std::string expected_;
};

}  // namespace

app::AgentKind stock_kind() {
  return {.type = {.name = "stock"},
          .make = [](const config::Attributes&) { return std::make_unique<Stock>(); },
          .promises = [](const auto&) { return std::make_unique<StockInvariants>(); },
          .traits = {.scope =
                         [](std::string_view message) {
                           const StockRequest request(message);
                           return agent::Scope{.slots = agent::SlotRange::of_key(request.item),
                                               .read_only = request.verb == "count"};
                         }},
          .calls =
              [](const app::WorkloadContext& context) {
                const auto next = [context] {
                  const std::uint64_t choice = context.random(16);
                  return fmt::format("{} item{}", choice < 8 ? "add" : "count", choice % 8);
                };
                return app::TerminalWorkload{next, {"add item0", "count item1"}, true};
              }};
}

}  // namespace ovid::examples
