#include "replication/cluster/machine/instance.hpp"

#include <algorithm>
#include <map>
#include <stdexcept>

#include "core/agent/cost_meter.hpp"
#include "core/agent/scripting.hpp"
#include "core/agent/streaming.hpp"
#include "core/base/check.hpp"
#include "core/base/match.hpp"
#include "core/base/text_hash.hpp"
#include "core/node/contract.hpp"
#include "ovid/agent/discard_counter.hpp"

namespace ovid::cluster {

using Op = Operation::Kind;

namespace {

void tell_ownership(agent::Agent* agent, const SlotSet& served) {
  if (auto* owner = dynamic_cast<agent::SlotOwner*>(agent)) owner->set_served_slots(served);
}

void tell_level(agent::Agent& agent, Level level) {
  if (auto* leveled = dynamic_cast<agent::Leveled*>(&agent)) leveled->set_level(level);
}

}  // namespace

agent::Effect effect_of(const Operation& operation) {
  const agent::VirtualId route{static_cast<std::uint16_t>(operation.id)};
  const agent::TimerId timer{static_cast<std::uint32_t>(operation.id)};
  switch (operation.kind) {
    case Op::Send:
      return agent::Send{agent::Route{route}, operation.text};
    case Op::SendOne:
      return agent::Send{agent::OneOf{route, static_cast<std::uint32_t>(operation.min)},
                         operation.text};
    case Op::Timer:
      return agent::SetTimer{timer, base::Duration(operation.min), base::Duration(operation.max)};
    case Op::Cancel:
      return agent::CancelTimer{timer};
    case Op::Reply:
      return agent::Reply{{operation.id}, operation.text};
    case Op::Append:
      return agent::Append{operation.text};
    case Op::Checkpoint:
      return agent::Checkpoint{operation.text};
    case Op::Put:
    case Op::Erase:
      return agent::Append{operation.text};
    case Op::Note:
      break;
  }
  return agent::Note{static_cast<base::Severity>(operation.id), operation.note_text()};
}

base::LogFields Operation::note_fields() const {
  if (min == 0 || counts_discards()) return {};
  return decode_stored<base::LogFields>(
      std::string_view(text).substr(0, static_cast<std::size_t>(min)));
}

std::string Operation::note_text() const {
  return counts_discards() ? text : text.substr(static_cast<std::size_t>(min));
}

void Operation::write_to(table::Table& table) const {
  const std::string_view bytes = text;
  if (kind == Op::Erase)
    return id == kRange ? table.erase_range(bytes) : table.put(bytes, std::nullopt);
  table.put(bytes.substr(0, id), bytes.substr(id));
}

std::uint64_t Step::digest(std::uint64_t seed) const {
  for (const Operation& each : operations) {
    if (each.kind == Op::Note || each.kind == Op::Checkpoint) continue;
    for (const std::int64_t field : {static_cast<std::int64_t>(each.kind), each.min, each.max})
      seed = seed * 31 + static_cast<std::uint64_t>(field);
    seed = base::text_hash(each.text, seed * 31 + each.id);
  }
  return seed + static_cast<std::uint64_t>(end);
}

agent::Start Boot::event(std::vector<std::string_view>& appended) const {
  agent::Recovered recovered;
  for (const base::Bytes& value : image.values) {
    if (image.has_checkpoint && !recovered.checkpoint)
      recovered.checkpoint = value.view();
    else
      appended.push_back(value.view());
  }
  recovered.appended = appended;
  return {{}, 1, recovered, incarnation};
}

std::string text_of(const Input& input) {
  if (const auto* event = std::get_if<agent::Event>(&input)) return agent::text_of(*event);
  if (std::holds_alternative<Boot>(input)) return "start";
  if (std::holds_alternative<RaiseLevel>(input)) return "set_level";
  return std::holds_alternative<Drop>(input) ? "drop_slots" : "import_piece";
}

std::uint64_t handler_of(const Input& input) {
  const auto* event = std::get_if<agent::Event>(&input);
  return event ? std::variant_size_v<Input> + event->index() : input.index();
}

class Instance::Recording final : public agent::Effects,
                                  public agent::CostMeter,
                                  public agent::DiscardCounter,
                                  public table::Access {
 public:
  Recording(const Instance& instance, const Input& input, agent::StepTime time, Chooser* chooser,
            std::uint64_t number)
      : instance_(instance),
        input_(input),
        time_(time),
        chooser_(chooser),
        choices_(number << 20) {}

  Step take() {
    step_.asked_time = asked_time_;
    if (!step_.is_discarded())
      for (const auto& [route, count] : discards_)
        step_.operations.push_back(
            {Op::Note, static_cast<std::uint64_t>(base::Severity::Trace), {}, route.value, count});
    return std::move(step_);
  }
  bool ended() const { return step_.end != Step::End::Normal; }
  void fail(std::string why) {
    if (!ended()) step_ = Step::failed(Cause::Other, std::move(why));
  }

  void send(const agent::Destination& to, std::string_view contents) override {
    if (contents.size() > agent::kContentsBytesMax && !is_large_reply(to, contents.size()))
      fail(node::breach_of_send(to, contents.size(), 1));
    else if (const auto* all = std::get_if<agent::Route>(&to))
      add({Op::Send, all->to.value, std::string(contents)});
    else if (const auto* one = std::get_if<agent::OneOf>(&to))
      add({Op::SendOne, one->to.value, std::string(contents), one->turn});
    else
      fail("sends to " + agent::text_of(to) + ", but agents of a service send only to routes");
  }
  void timer(agent::TimerId id, base::Duration min, base::Duration max) override {
    if (const auto breach = node::breach_of_timer(min, max)) fail(*breach);
    add({Op::Timer, id.value, {}, min.count(), max.count()});
  }
  void cancel(agent::TimerId id) override { add({Op::Cancel, id.value}); }
  void reply(base::ClientId client, base::Rope text) override {
    add({Op::Reply, client.value, base::flatten(text)});
  }
  void append(std::string_view value) override { store(Op::Append, value); }
  void checkpoint(std::string_view value) override { store(Op::Checkpoint, value); }
  void note(base::Severity severity, std::string_view text) override {
    add({Op::Note, static_cast<std::uint64_t>(severity), std::string(text)});
  }
  void crash(agent::Crash how) override {
    if (ended()) return;
    step_.end = Step::End::CrashWhenSent;
    if (how == agent::Crash::AtOnce) step_ = {{}, Step::End::Crash};
  }
  void count_state(std::string_view name) override { instance_.count_state_(name); }
  agent::StepTime step_time() override {
    asked_time_ = true;
    return time_;
  }
  /// Logged inputs depend on this formula.
  std::uint32_t choose(std::uint32_t count) override {
    if (count == 0) throw std::invalid_argument("choose needs at least one option");
    if (chooser_) return chooser_->choose(count);
    const auto* delivery = std::get_if<agent::Delivery>(std::get_if<agent::Event>(&input_));
    const std::uint64_t seed =
        base::text_hash(delivery ? delivery->contents : "",
                        static_cast<std::uint64_t>(step_time().unix_time.count()));
    const std::uint64_t hash = base::text_hash(instance_.name_, seed + ++choices_);
    return static_cast<std::uint32_t>((hash * 0x9e3779b97f4a7c15 >> 32) % count);
  }
  void report_cost(base::Duration cost) override {
    step_.cost = std::chrono::floor<std::chrono::microseconds>(cost);
  }
  void count_discard(agent::VirtualId route) override {
    if (!ended()) ++discards_[route];
  }

  const table::Table& table() const override {
    static const table::Table kEmpty;
    return instance_.view_.table ? *instance_.view_.table : kEmpty;
  }
  void put(std::string_view key, std::optional<std::string_view> value) override {
    check_writable(key);
    add(value ? Operation{Op::Put, key.size(), std::string(key).append(*value)}
              : Operation{Op::Erase, 0, std::string(key)});
  }
  void erase_range(std::string_view prefix) override {
    check_writable(prefix);
    add({Op::Erase, Operation::kRange, std::string(prefix)});
  }
  void note_with_fields(base::Severity severity, std::string_view text,
                        const base::LogFields& fields) override {
    base::check(level() >= agent::kTracingLevel, "every box can read the fields of a note");
    const std::string prefix = encode(fields);
    add({Op::Note, static_cast<std::uint64_t>(severity), prefix + std::string(text),
         std::ssize(prefix)});
  }
  bool serves(std::uint16_t slot) const override {
    return covers(instance_.served_slots_, {slot, static_cast<std::uint16_t>(slot + 1)});
  }
  Level level() const override { return instance_.view_.level; }
  bool is_read() const override { return instance_.view_.is_read; }
  bool is_observed() const override { return instance_.view_.is_observed; }
  bool is_backlogged() const override { return instance_.view_.is_backlogged; }
  bool is_overdue() const override {
    return instance_.view_.is_overdue && instance_.view_.is_overdue();
  }
  std::span<const std::string_view> upcoming_requests() const override {
    return instance_.view_.upcoming_requests;
  }
  agent::StepTime peek_time() const override { return time_; }
  bool has_fresh_time() const override { return instance_.view_.has_fresh_time; }
  bool can_await_round() const override { return instance_.view_.can_await_round; }
  void discard_effects() override { step_.operations.clear(); }
  void postpone() override {
    const auto* event = std::get_if<agent::Event>(&input_);
    base::check(std::get_if<agent::Delivery>(event) || std::get_if<agent::Timer>(event),
                "only a call or a timer is postponed");
    if (!ended()) step_ = {{}, Step::End::Postponed};
    if (instance_.awaits_round()) asked_time_ = false;
  }

 private:
  void check_writable(std::string_view key) const {
    base::check(table::is_key(key) &&
                    (serves(table::slot_of(key)) || std::holds_alternative<const Import*>(input_)),
                "a step changes only the slots that its group serves or imports");
  }
  bool is_large_reply(const agent::Destination& to, std::size_t bytes) const {
    const auto* route = std::get_if<agent::Route>(&to);
    return route && route->to.value >= agent::kFirstCallPort &&
           bytes <= agent::kLargeReplyBytesMax &&
           dynamic_cast<const agent::Leveled*>(instance_.agent_.get());
  }
  void store(Op kind, std::string_view value) {
    if (const auto breach = node::breach_of_keep(value.size(), instance_.needs_store_))
      fail(*breach);
    if (!instance_.is_durable_) fail("needs a store now; run `ovid apply` to give it one");
    if (instance_.holds_state_ || ended()) return;
    if (kind == Op::Checkpoint)  // only the last one of a step counts
      std::erase_if(step_.operations, [&](const Operation& each) { return each.kind == kind; });
    add({kind, 0, std::string(value)});
  }
  void add(Operation operation) {
    if (!ended()) step_.operations.push_back(std::move(operation));
  }

  const Instance& instance_;
  const Input& input_;
  const agent::StepTime time_;
  Chooser* const chooser_;
  std::uint64_t choices_;  // counts on from a value that is unique to the step
  bool asked_time_ = false;
  std::map<agent::VirtualId, std::int64_t> discards_;
  Step step_;
};

Step Instance::run(const Input& input, agent::StepTime time, Chooser* chooser,
                   std::uint64_t number) {
  Recording effects(*this, input, time, chooser, number);
  try {
    std::visit(base::Match{
                   [&](const agent::Event& event) { agent_->step(event, effects); },
                   [&](const Boot& start) { boot(start, effects); },
                   [&](const Import* import) { import_pieces(*import, effects); },
                   [&](const Drop& drop) {
                     if (keyed_) return;
                     dynamic_cast<agent::Shardable&>(*agent_).drop_slots(drop.slots, effects);
                   },
                   [&](const RaiseLevel& raise) { tell_level(*agent_, raise.level); },
               },
               input);
  } catch (const std::bad_alloc&) {
    if (holds_state_) throw;
    effects.fail("ran out of memory");
  } catch (const agent::ScriptsUnavailable&) {
    throw;
  } catch (const std::exception& error) {
    effects.fail(std::string("threw: ") + error.what());
  } catch (...) {
    effects.fail("threw something that is not a std::exception");
  }
  view_ = {};
  return effects.take();
}

void Instance::boot(const Boot& boot, Recording& effects) {
  if (holds_state_ && dynamic_cast<agent::Streaming*>(agent_.get()))
    holder_ = std::move(agent_);
  else if (holds_state_ && warm())
    load({{}, true, saved_values().take_all()});
  discard();
  config::Attributes attributes = boot.attributes;
  attributes.set("ovid.shard", std::int64_t{shard_});
  auto made = kind_->make(name_, attributes);
  needs_store_ = made->needs_store();
  tell_level(*made, boot.level);
  if (auto* scripting = dynamic_cast<agent::Scripting*>(made.get()); scripting && boot.scripts_off)
    scripting->refuse_scripts();
  tell_ownership(made.get(), served_slots_);
  std::vector<std::string_view> appended;
  const Image& image = holds_state_ ? parked_ : boot.image;
  if (holder_) {  // The new agent becomes the holder, and so keeps the state if its Start fails.
    dynamic_cast<agent::Streaming&>(*made).swap_state(dynamic_cast<agent::Streaming&>(*holder_));
    holder_.swap(made);
  }
  std::unique_ptr<agent::Agent>& starting = holder_ ? holder_ : made;
  starting->step(Boot{boot.attributes, image, boot.incarnation}.event(appended), effects);
  if (effects.ended()) return;
  agent_ = std::move(starting);
  prefetching_ = dynamic_cast<const agent::Prefetching*>(agent_.get());
  keyed_ = dynamic_cast<table::Keyed*>(agent_.get());
  parked_ = {};
  parked_bytes_ = 0;
}

void Instance::import_pieces(const Import& import, Recording& effects) {
  const base::Duration shift =
      import.time ? effects.step_time().elapsed - import.time->elapsed : base::Duration();
  for (const std::string_view piece : import.pieces)
    keyed_ ? keyed_->imported(piece, shift, effects)
           : dynamic_cast<agent::Shardable&>(*agent_).import_shifted(piece, shift, effects);
}

void Instance::prefetch(std::span<const Request> calls) const {
  constexpr std::size_t kSoon = 2;  // two short steps take about as long as a cache miss
  if (warm() && prefetching_ && calls.size() > kSoon)
    prefetching_->prefetch(calls[kSoon].slots.first,
                           calls[std::min(2 * kSoon, calls.size() - 1)].slots.first);
}

base::PieceStream Instance::export_slots(agent::SlotRange slots) const {
  if (dynamic_cast<const agent::Streaming*>(agent_.get())) return shared_state(slots);
  return dynamic_cast<const agent::Shardable&>(*agent_).export_slots(slots);
}

void Instance::set_served_slots(const SlotSet& slots) {
  if (slots == served_slots_) return;
  served_slots_ = slots;
  tell_ownership(agent_.get(), slots);
}

void Instance::load(Image image) {
  discard();
  holder_.reset();
  parked_ = std::move(image);
  parked_bytes_ = base::size_of(parked_.values);
}

void Instance::begin_load(bool has_checkpoint, const config::Attributes& attributes, Level level) {
  load({{}, has_checkpoint});
  if (!kind_ || !kind_->is_store || !has_checkpoint) return;
  try {
    holder_ = kind_->make(name_, attributes);
    tell_level(*holder_, level);
  } catch (const std::exception&) {  // The Boot reports what is wrong with the attributes.
  }
  if (!dynamic_cast<agent::Streaming*>(holder_.get())) holder_.reset();
}

void Instance::load_value(base::Bytes value) {
  if (holder_ && parked_.values.empty()) {
    try {
      dynamic_cast<agent::Streaming&>(*holder_).load_piece(value.view());
      parked_.has_checkpoint = false;
      return;
    } catch (const std::runtime_error&) {  // The Boot meets the value again, and reports it.
    }
  }
  parked_bytes_ += value.size();
  parked_.values.push_back(std::move(value));
}

base::PieceStream Instance::saved_values() const {
  base::PieceStream values;
  if (const auto* streaming = dynamic_cast<const agent::Streaming*>(owner()))
    values = streaming->stream_snapshot();
  else if (warm())
    values = dynamic_cast<const agent::Snapshotting&>(*agent_).snapshot();
  values.append(parked_.values);
  return values;
}

base::PieceStream Instance::shared_state(agent::SlotRange slots) const {
  const auto* streaming = dynamic_cast<const agent::Streaming*>(owner());
  return streaming ? streaming->stream_slots(slots) : base::PieceStream();
}

std::size_t Instance::state_bytes() const {
  return parked_bytes_ +
         (owner() ? dynamic_cast<const agent::Snapshotting&>(*owner()).state_bytes() : 0);
}

}  // namespace ovid::cluster
