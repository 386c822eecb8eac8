#include "sdk/python/exploration.hpp"

#include <utility>
#include <vector>

#include "sdk/python/fields.hpp"
#include "sdk/python/hosted_agent.hpp"
#include "verify/explore/application/application_checks.hpp"
#include "verify/explore/process.hpp"

namespace ovid::python {
namespace {

/// The agent, and the requests and replies of its step.
py::tuple calls_of(const explore::Performed& performed) {
  py::list requests;
  py::list replies;
  const auto* delivery = std::get_if<agent::Delivery>(&performed.event);
  if (delivery && delivery->port.value >= agent::kFirstCallPort)
    requests.append(py::make_tuple(delivery->port.value, py::bytes(delivery->contents)));
  for (const cluster::Operation& each : performed.step.operations)
    if (each.kind == cluster::Operation::Kind::Send && each.id >= agent::kFirstCallPort)
      replies.append(py::make_tuple(each.id, py::bytes(each.text)));
  return py::make_tuple(performed.agent, requests, replies);
}

std::vector<std::string> agent_names(const explore::Model& model) {
  std::vector<std::string> names;
  names.reserve(model.agents.size());
  for (const explore::Actor& actor : model.agents) names.push_back(actor.name);
  return names;
}

}  // namespace

py::list items_of(const entities::ApplicationState& state, int kind, std::string_view type) {
  py::list list;
  for (const auto& each : state.items(static_cast<entities::ApplicationState::Kind>(kind)))
    if (type.empty() || each->entity.type == type)
      list.append(
          py::make_tuple(each->entity.type, each->entity.key, each->name, py::bytes(each->json),
                         each->version, each->sender.type, each->sender.key, py::bytes(each->reply),
                         each->revision != 0 ? py::cast(each->tables, py::return_value_policy::copy)
                                             : py::none()));
  return list;
}

py::tuple PythonLanguage::show(std::span<const std::uint32_t> states) {
  shown_.assign(states.begin(), states.end());
  py::tuple numbers(states.size());
  for (std::size_t i = 0; i < states.size(); ++i)
    PyTuple_SET_ITEM(numbers.ptr(), static_cast<py::ssize_t>(i),
                     py::int_(states[i]).release().ptr());
  return numbers;
}

bool PythonLanguage::has_workload(const explore::Model& model, std::uint32_t agent) {
  const explore::Actor& actor = model.agents[agent];
  const Gil gil;
  return !bound_->attr("workload_of")(actor.kind->type.name, actor.name, agent_names(model))
              .is_none();
}

void PythonLanguage::watch_sometimes(const explore::Model& model) {
  const Gil gil;
  bound_->attr("watch_sometimes")(py::cpp_function(
      [&model](const std::string& name, bool holds) { model.note_sometimes(name, holds); }));
  bound_->attr("note_warning") =
      py::cpp_function([&model](const std::string& kind, const std::string& text) {
        model.coverage.warnings.insert(base::warning(kind, text));
      });
}

bool PythonLanguage::read_fields(const agent::Agent& agent, std::vector<explore::Field>& fields) {
  const Gil gil;
  const py::object host = host_of(&agent);
  if (!host.is_none()) append_fields(host.attr("agent"), fields);
  return !host.is_none();
}

void PythonLanguage::begin_search(const explore::Model& model) {
  const Gil gil;
  search_ = hold(bound_->attr("new_search")(agent_names(model)));
  applications_.clear();
  for (std::size_t agent = 0; agent < model.agents.size(); ++agent) {
    if (!model.agents[agent].handlers || explore::checks_of(*model.agents[agent].kind)) continue;
    const auto read = [this, &model, agent](int kind, const std::string& type,
                                            const std::string& method,
                                            std::optional<bool> is_refused) -> py::object {
      if (!model.note_reading(
              {static_cast<entities::ApplicationState::Kind>(kind), type, method, is_refused}))
        return py::none();
      return items_of(*applications_.at(shown_.at(agent)), kind, type);
    };
    bound_->attr("add_application")(*search_, model.agents[agent].kind->type.name,
                                    model.agents[agent].name, py::cpp_function(read));
  }
  judge_ = hold(search_->attr("judge"));
  has_checks_ = search_->attr("has_checks").cast<bool>();
  has_final_checks_ = search_->attr("has_final_checks").cast<bool>();
  set_searching(true);
}

void PythonLanguage::set_searching(bool on) {
  const Gil gil;
  bound_->attr("run") = on ? *search_ : py::none();
  bound_->attr("searching") = on;
}

bool PythonLanguage::hosts(const agent::Agent& agent) const {
  const Gil gil;
  return !host_of(&agent).is_none();
}

std::optional<std::string> PythonLanguage::state_of(const agent::Agent& agent) {
  const Gil gil;
  return search_->attr("state_of")(host_of(&agent)).cast<std::optional<std::string>>();
}

void PythonLanguage::add_state(const explore::Process* process) {
  const auto* application = process ? process->application() : nullptr;
  applications_.push_back(application ? &application->state() : nullptr);
  const Gil gil;
  search_->attr("add_state")(host_of(process ? process->agent() : nullptr));
}

explore::Judgement PythonLanguage::judge(std::uint32_t memory,
                                         std::span<const std::uint32_t> states,
                                         const explore::Performed* call) {
  const Gil gil;
  const auto [next, in_bounds, violated] =
      (*judge_)(memory, show(states), call ? py::object(calls_of(*call)) : py::none())
          .cast<std::tuple<std::uint32_t, bool, bool>>();
  return {next, in_bounds, violated};
}

bool PythonLanguage::holds_at_end(std::uint32_t memory, std::span<const std::uint32_t> states) {
  const Gil gil;
  return search_->attr("holds_at_end")(memory, show(states)).cast<bool>();
}

explore::Properties PythonLanguage::leads_to(std::uint32_t memory,
                                             std::span<const std::uint32_t> states) {
  const Gil gil;
  explore::Properties all;
  for (const py::handle each : search_->attr("leads_to")(memory, show(states))) {
    const auto [name, p, q] = each.cast<std::tuple<std::string, bool, bool>>();
    all[name] = {p, q};
  }
  return all;
}

explore::Reasons PythonLanguage::omissions() {
  const Gil gil;
  return search_->attr("omissions")().cast<explore::Reasons>();
}

explore::Reasons PythonLanguage::remarks() {
  const Gil gil;
  return search_->attr("remarks").cast<explore::Reasons>();
}

}  // namespace ovid::python
