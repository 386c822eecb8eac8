#include "sdk/python/hosted_agent.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <tuple>
#include <vector>

#include "ovid/agent/describe.hpp"
#include "ovid/agent/peers.hpp"
#include "ovid/agent/state.hpp"

namespace ovid::python {
namespace {

/// As in ovid/_agents/context.py.
enum class Code : std::uint8_t {
  Send,
  SetTimer,
  CancelTimer,
  Append,
  Checkpoint,
  Log,
  Count,
  Fail,
  Discard
};

thread_local agent::Effects* current_effects = nullptr;

/// Of a literal. Python caches the lookup of a method only by an interned name.
py::handle interned(const char* name) {
  static std::map<const char*, py::handle> known;  // guarded by the GIL
  py::handle& found = known[name];
  if (!found) found = PyUnicode_InternFromString(name);
  return found;
}

void perform_effect(py::handle effect, agent::Effects& effects) {
  const auto item = [&](py::ssize_t at) {
    if (!PyTuple_Check(effect.ptr()) || at >= PyTuple_Size(effect.ptr()))
      throw std::runtime_error("an effect is malformed");
    return py::handle(PyTuple_GetItem(effect.ptr(), at));
  };
  const auto bytes = [&] { return item(1).cast<std::string_view>(); };
  const auto timer = [&] { return agent::TimerId{item(1).cast<std::uint32_t>()}; };
  const auto number = [&](py::ssize_t at) { return item(at).cast<std::int64_t>(); };
  switch (static_cast<Code>(number(0))) {
    case Code::Send:
      return effects.send(agent::Route{{item(2).cast<std::uint16_t>()}}, bytes());
    case Code::SetTimer:
      return effects.timer(timer(), base::Duration(number(2)), base::Duration(number(3)));
    case Code::CancelTimer:
      return effects.cancel(timer());
    case Code::Append:
      return effects.append(bytes());
    case Code::Checkpoint:
      return effects.checkpoint(bytes());
    case Code::Log:
      return effects.note(std::min(static_cast<base::Severity>(number(2)), base::Severity::Error),
                          bytes());
    case Code::Count:
      return effects.count_state(bytes());
    case Code::Discard:
      return agent::report_discard(effects, {item(1).cast<std::uint16_t>()});
    case Code::Fail:
      throw std::runtime_error(std::string(bytes()));
  }
}

class HostedAgent : public agent::Agent, public agent::Describing {
 public:
  HostedAgent(const py::object& host, Watchdog& watchdog)
      : step_(hold(host.attr("step"))),
        timer_names_(hold(host.attr("timer_names"))),
        label_(host.attr("label").cast<std::string>()),
        durable_(host.attr("kind").attr("durable").cast<bool>()),
        watchdog_(watchdog) {}

  bool needs_store() const override { return durable_; }

  void step(const agent::Event& event, agent::Effects& effects) override {
    const Gil gil;
    if (const auto* delivery = std::get_if<agent::Delivery>(&event)) {
      handle(effects, "on_message", delivery->port.value, py::bytes(delivery->contents));
    } else if (const auto* timer = std::get_if<agent::Timer>(&event)) {
      handle(effects, "on_timer", timer->id.value);
    } else if (const auto* reach = std::get_if<agent::Reach>(&event)) {
      handle(effects, "on_reach", reach->to.value, reach->agents);
    } else if (const auto* start = std::get_if<agent::Start>(&event)) {
      const auto [checkpoint, appended] = start->recovered.value_or(agent::Recovered{});
      handle(effects, "on_start", start->incarnation.value, std::optional<py::bytes>(checkpoint),
             std::vector<py::bytes>(appended.begin(), appended.end()));
    }
  }

  py::object host() const { return step_->attr(interned("__self__")); }
  py::object ask_host(const char* method, const auto&... arguments) const {
    return host().attr(method)(arguments...);
  }
  std::string describe_message(std::string_view contents) const override {
    const Gil gil;
    return ask_host("describe_message", py::bytes(contents)).cast<std::string>();
  }
  std::string describe_timer(agent::TimerId id) const override {
    const Gil gil;
    PyObject* const name = PyDict_GetItem(timer_names_->ptr(), py::int_(id.value).ptr());
    if (name && PyUnicode_CheckExact(name) && PyUnicode_IS_ASCII(name))
      return py::cast<std::string>(name);
    return ask_host("describe_timer", id.value).cast<std::string>();
  }
  Fields describe_fields() const override {
    const Gil gil;
    return ask_host("describe_fields").cast<Fields>();
  }

 protected:
  py::list effects_of(const char* handler, const auto&... arguments) const {
    const Watchdog::Watch watch(watchdog_, label_, handler);
    return (*step_)(interned(handler), arguments...);
  }

  void handle(agent::Effects& effects, const char* handler, const auto&... arguments) {
    current_effects = &effects;
    const py::list all = effects_of(handler, arguments...);  // catches the agent's exceptions
    current_effects = nullptr;
    for (const py::handle effect : all) perform_effect(effect, effects);
  }

 private:
  const Reference step_;
  const Reference timer_names_;
  const std::string label_;
  const bool durable_;
  Watchdog& watchdog_;
};

class HostedShard final : public HostedAgent, public agent::Shardable {
 public:
  using HostedAgent::HostedAgent;

  /// The pieces come as appends.
  base::Rope export_slots(agent::SlotRange slots) const override {
    const Gil gil;
    base::Rope pieces;
    current_effects = nullptr;
    for (const py::handle each : effects_of("export_keys", slots.first, slots.end)) {
      const auto effect = each.cast<py::tuple>();
      const auto code = static_cast<Code>(effect[0].cast<int>());
      if (code == Code::Fail) throw std::runtime_error(effect[1].cast<std::string>());
      if (code == Code::Append) pieces.push_back(base::Bytes::of(effect[1].cast<std::string>()));
    }
    return pieces;
  }

  void import_piece(std::string_view piece, agent::Effects& effects) override {
    import_shifted(piece, {}, effects);
  }

  void import_shifted(std::string_view piece, base::Duration shift,
                      agent::Effects& effects) override {
    const Gil gil;
    handle(effects, "import_keys", py::bytes(piece), shift.count());
  }

  void drop_slots(agent::SlotRange slots, agent::Effects& effects) override {
    const Gil gil;
    handle(effects, "drop_keys", slots.first, slots.end);
  }
};

}  // namespace

std::unique_ptr<agent::Agent> make_hosted_agent(const py::object& host, Watchdog& watchdog) {
  if (host.attr("kind").attr("shardable").cast<bool>())
    return std::make_unique<HostedShard>(host, watchdog);
  return std::make_unique<HostedAgent>(host, watchdog);
}

py::object step_time() {
  if (!current_effects) return py::none();
  const agent::StepTime time = current_effects->step_time();
  return py::make_tuple(time.elapsed.count(), time.unix_time.count());
}

std::uint32_t choose(std::uint32_t count) {
  if (!current_effects) throw std::logic_error("an agent can choose only in a step");
  return current_effects->choose(count);
}

py::object host_of(const agent::Agent* agent) {
  const auto* const hosted = dynamic_cast<const HostedAgent*>(agent);
  return hosted ? hosted->host() : py::none();
}

}  // namespace ovid::python
