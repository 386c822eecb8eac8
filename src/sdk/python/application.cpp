#include "sdk/python/application.hpp"

#include <chrono>
#include <cstdint>
#include <exception>
#include <initializer_list>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "agents/entities/check/application_state.hpp"
#include "agents/entities/outcome_checks.hpp"
#include "agents/entities/table_messages.hpp"
#include "core/base/cannot_start.hpp"
#include "runtime/workers/reply_line.hpp"
#include "runtime/workers/worker_messages.hpp"

namespace ovid::python {
namespace {

/// What Python asks of an entities::Environment.
enum class Question : std::uint8_t { Now, UnixTime, Choose, Level };

thread_local entities::Environment* current_environment = nullptr;

/// Lends an environment to the Python code that runs on this thread.
class LentEnvironment {
 public:
  explicit LentEnvironment(entities::Environment& environment)
      : outer_(std::exchange(current_environment, &environment)) {}
  ~LentEnvironment() { current_environment = outer_; }
  LentEnvironment(const LentEnvironment&) = delete;
  LentEnvironment& operator=(const LentEnvironment&) = delete;

 private:
  entities::Environment* const outer_;
};

std::int64_t ask_environment(int question, std::uint32_t count) {
  if (!current_environment)
    throw std::logic_error("an entity can act only in its handler's thread");
  switch (static_cast<Question>(question)) {
    case Question::Now:
      return current_environment->now().count();
    case Question::UnixTime:
      return current_environment->unix_time().count();
    case Question::Level:
      return current_environment->level();
    case Question::Choose:
      break;
  }
  return current_environment->choose(count);
}

std::optional<base::Duration> duration_from(std::optional<std::int64_t> nanoseconds) {
  return nanoseconds ? std::optional(base::Duration(*nanoseconds)) : std::nullopt;
}

entities::Schema schema_from(const py::object& application) {
  const auto description = application.attr("schema")().cast<std::string>();
  entities::Schema schema;
  try {
    schema = workers::schema_in(nlohmann::json::parse(description));
  } catch (const std::exception& error) {
    throw base::CannotStart("python:" + application.attr("path").cast<std::string>() +
                            " has an invalid description: " + error.what());
  }
  // Python offers these two only within this process.
  schema.resumes_attempts = true;
  if (application.attr("is_tested").cast<bool>())
    schema.awaits = application.attr("awaits")().cast<std::vector<std::string>>();
  return schema;
}

entities::WorkerProgram worker_from(const py::object& application) {
  return {.command = application.attr("worker_command")().cast<std::vector<std::string>>(),
          .sources = application.attr("worker_sources")().cast<std::string>(),
          .start_timeout = std::chrono::seconds(60),
          .handler_deadline = std::chrono::seconds(30),
          .checks_json = true};
}

/// Throws entities::TableError.
std::vector<entities::TableChange> table_changes_from(const std::string& json) {
  if (json.empty()) return {};
  return entities::table_changes_in(nlohmann::json::parse(json, nullptr, false), true);
}

/// Returns the `reply_to` of the worker protocol, or None.
py::object reply_address_of(const entities::Event& event) {
  if (!event.reply_to) return py::none();
  py::dict address;
  address["entity_type"] = event.reply_to->entity.type;
  address["entity_key"] = event.reply_to->entity.key;
  address["context"] = event.reply_to->context;
  return {std::move(address)};
}

/// Reads an ovid._applications.task_result.TaskResult.
entities::TaskResult task_result_from(const py::object& given) {
  return {static_cast<entities::TaskResult::End>(given.attr("end").cast<int>()),
          given.attr("text").cast<std::string>(),
          duration_from(given.attr("retry_after_ns").cast<std::optional<std::int64_t>>()), false,
          given.attr("refusal_class").cast<std::string>()};
}

/// Python compares the members of an enum.IntEnum much faster than those of a py::enum_.
template <typename Enum>
void bind_enum(py::module_& native, const char* name,
               std::initializer_list<std::pair<const char*, Enum>> members) {
  py::dict numbers;
  for (const auto& [member, value] : members) numbers[member] = static_cast<int>(value);
  native.attr(name) = py::module_::import("enum").attr("IntEnum")(
      name, numbers, py::arg("module") = native.attr("__name__"));
}

class PythonApplication final : public entities::Application {
 public:
  PythonApplication(const py::object& application, Watchdog& watchdog)
      : application_(hold(application)),
        handle_(hold(application.attr(application.attr("is_tested").cast<bool>() ? "handle_watched"
                                                                                 : "handle"))),
        ask_(hold(py::cpp_function(ask_environment))),
        schema_(schema_from(application)),
        worker_(worker_from(application)),
        label_("python:" + application.attr("path").cast<std::string>()),
        watchdog_(watchdog) {}

  const entities::Schema& schema() const override { return schema_; }

  entities::Outcome handle(const entities::Event& event, const entities::StoredState* state,
                           entities::Environment& environment) override {
    const std::string handler = entities::text_of(schema_.shown(event.entity)) + "/" +
                                schema_.shown_method(event.entity.type, event.method);
    const Gil gil;
    const Watchdog::Watch watch(watchdog_, label_, handler.c_str());
    const LentEnvironment lent(environment);
    const py::object json = state ? py::object(py::str(state->json)) : py::object(py::none());
    const py::object outcome =
        (*handle_)(event.entity.type, event.entity.key, event.method, py::bytes(event.arguments),
                   json, state ? state->version : 0, *ask_,
                   entities::TableReader(state ? state->tables : entities::Tables(), true),
                   reply_address_of(event), state ? state->pending : std::vector<std::string>());
    // A box gets the same line from its worker, so every test also runs its encoder and its reader.
    const auto line = outcome.attr("line")().cast<std::string>();
    return workers::outcome_in(workers::reply_in(line), event.cause, worker_.checks_json,
                               workers::awaited_of(event));
  }

  std::string decoding_error(const entities::EntityId& entity,
                             const entities::StoredState& state) override {
    const Gil gil;
    return application_
        ->attr("decoding_error")(entity.type, entity.key, state.json, state.version,
                                 entities::TableReader(state.tables, false))
        .cast<std::string>();
  }

  std::string arguments_error(const entities::StoredArguments& arguments) override {
    using Use = entities::StoredArguments::Use;
    const Gil gil;
    const auto type = arguments.use == Use::Task ? std::nullopt : std::optional(arguments.type);
    return application_
        ->attr("arguments_error")(type, arguments.name, py::bytes(arguments.json),
                                  arguments.use == Use::Continuation)
        .cast<std::string>();
  }

  entities::TaskResult fake(const entities::TaskAttempt& attempt,
                            entities::Environment& environment) override {
    const std::string name = "the fake of " + schema_.shown_task(attempt.name);
    const Gil gil;
    const Watchdog::Watch watch(watchdog_, label_, name.c_str());
    const LentEnvironment lent(environment);
    return task_result_from(application_->attr("fake")(attempt.name, attempt.arguments, attempt.id,
                                                       attempt.entity.key, attempt.number, *ask_));
  }

  entities::AttemptRun run_with_fakes(const entities::TaskAttempt& attempt,
                                      const entities::FakeStates& fakes,
                                      entities::Environment& environment) override {
    const std::string name = "the task " + schema_.shown_task(attempt.name);
    const Gil gil;
    const Watchdog::Watch watch(watchdog_, label_, name.c_str());
    const LentEnvironment lent(environment);
    std::map<std::uint32_t, entities::FakeStates> resumptions;
    for (const entities::Resumption& each : attempt.resumptions)
      resumptions[each.calls] = each.fakes;
    const py::object given = application_->attr("run_with_fakes")(
        attempt.name, attempt.arguments, attempt.id, attempt.entity.key, attempt.number, fakes,
        *ask_, resumptions);
    entities::AttemptRun run{.result = task_result_from(given.attr("result")),
                             .mistake = given.attr("mistake").cast<std::string>()};
    using Call = std::tuple<std::string, std::string, std::string, std::string, bool>;
    for (auto& [service, request, reply, state, overlaps] :
         given.attr("calls").cast<std::vector<Call>>())
      run.calls.push_back(
          {service, std::move(request), std::move(reply), std::move(state), overlaps});
    return run;
  }

  std::vector<std::string> reached_awaits() override {
    const Gil gil;
    return application_->attr("reached_awaits")().cast<std::vector<std::string>>();
  }

  entities::WorkerProgram worker() const override { return worker_; }

 private:
  const Reference application_;
  const Reference handle_;
  const Reference ask_;
  const entities::Schema schema_;
  const entities::WorkerProgram worker_;
  const std::string label_;
  Watchdog& watchdog_;
};

}  // namespace

void bind_entity_enums(py::module_& native) {
  using End = entities::Outcome::End;
  bind_enum<End>(native, "End",
                 {{"RETURNED", End::Returned},
                  {"REFUSED", End::Refused},
                  {"NOT_YET", End::NotYet},
                  {"INVALID", End::Invalid},
                  {"FAILED", End::Failed}});
  using TaskEnd = entities::TaskResult::End;
  bind_enum<TaskEnd>(native, "TaskEnd",
                     {{"RETURNED", TaskEnd::Returned},
                      {"REFUSED", TaskEnd::Refused},
                      {"FAILED", TaskEnd::Failed},
                      {"UNSTORABLE", TaskEnd::Unstorable},
                      {"INTERRUPTED", TaskEnd::Interrupted}});
  using Access = entities::Schema::Access;
  bind_enum<Access>(
      native, "Access",
      {{"INTERNAL", Access::Internal}, {"PUBLIC", Access::Public}, {"QUERY", Access::Query}});
  bind_enum<Question>(native, "Question",
                      {{"NOW", Question::Now},
                       {"UNIX_TIME", Question::UnixTime},
                       {"CHOOSE", Question::Choose},
                       {"LEVEL", Question::Level}});
  using Kind = entities::ApplicationState::Kind;
  bind_enum<Kind>(native, "ItemKind",
                  {{"ENTITY", Kind::Entity},
                   {"MESSAGE", Kind::Message},
                   {"TASK", Kind::Task},
                   {"TIMER", Kind::Timer},
                   {"FAKE", Kind::Fake},
                   {"CALL", Kind::Call}});
}

void bind_tables(py::module_& native) {
  py::class_<entities::TableReader>(native, "TableReader")
      .def("__call__", [](entities::TableReader& reader, const std::string& read) {
        return reader(nlohmann::json::parse(read, nullptr, false))
            .dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
      });
  py::class_<entities::Tables>(native, "Tables")
      .def(py::init())
      .def("reader", [](const entities::Tables& tables,
                        bool is_limited) { return entities::TableReader(tables, is_limited); })
      .def("after", [](entities::Tables tables, std::string type, std::string key,
                       const std::string& json, std::uint32_t version) {
        try {
          const std::vector<entities::TableChange> changes = table_changes_from(json);
          const std::string why = table_objection({std::move(type), std::move(key)}, changes);
          if (!why.empty()) throw py::value_error(why);
          for (const entities::TableChange& each : changes) tables.apply(each, version);
          return tables;
        } catch (const entities::TableError& error) {
          throw py::value_error(error.what());
        }
      });
}

std::shared_ptr<entities::Application> make_application(const py::object& application,
                                                        Watchdog& watchdog) {
  return std::make_shared<PythonApplication>(application, watchdog);
}

}  // namespace ovid::python
