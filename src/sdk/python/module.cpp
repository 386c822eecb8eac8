// The extension module ovid._native. ovid/_native.pyi describes it.

#include <atomic>
#include <cerrno>
#include <cstdio>
#include <memory>
#include <mutex>
#include <string>
#include <tuple>
#include <vector>

#include <sys/prctl.h>
#include <unistd.h>

#include "analysis/history/drawing.hpp"
#include "app/commands/sim/report.hpp"
#include "ovid/agent/peers.hpp"
#include "ovid/app/program.hpp"
#include "platform/cli/version.hpp"
#include "platform/os/journal.hpp"
#include "platform/os/redactor.hpp"
#include "runtime/server/service/call_client.hpp"
#include "sdk/python/application.hpp"
#include "sdk/python/hosted_agent.hpp"
#include "sdk/python/loader.hpp"

namespace ovid::python {
namespace {

constexpr std::size_t kSearchBytesMax = std::size_t{1} << 30;

int run_program(std::vector<std::string> arguments, const py::object& runtime) {
  static std::atomic_flag started;
  if (started.test_and_set()) throw std::runtime_error("a process runs one ovid command");
  static char name[] = "ovid";
  program_invocation_short_name = name;
  static auto path =
      py::module_::import("ovid._testing.launch").attr("program")().cast<std::string>();
  program_invocation_name = path.data();
  prctl(PR_SET_NAME, name);
  std::vector<char*> argv{name};
  for (std::string& argument : arguments) argv.push_back(argument.data());
  argv.push_back(nullptr);
  app::AgentKinds kinds = kinds_with_python(runtime);
  const py::gil_scoped_release released;
  return app::program(static_cast<int>(argv.size() - 1), argv.data(), std::move(kinds));
}

using OperationFields = std::tuple<std::int64_t, std::string, std::string, history::Value,
                                   std::uint32_t, std::optional<std::uint32_t>>;

std::optional<std::string> find_conflict(const std::vector<OperationFields>& operations) {
  history::History all;
  for (const auto& [client, name, key, value, began, ended] : operations) {
    if (name != "get" && (name != "put" || !value))
      throw py::value_error("an operation is a get, or a put with a value");
    if (ended && *ended < began) throw py::value_error("an operation ends before it begins");
    all.operations.push_back({.client = client,
                              .kind = name == "get" ? history::Kind::Get : history::Kind::Put,
                              .key = key,
                              .value = value,
                              .invoked = began,
                              .returned = ended});
  }
  const auto outcome = check(all, [](std::size_t bytes) { return bytes < kSearchBytesMax; });
  if (outcome.verdict == history::Verdict::Undecided)
    throw std::runtime_error("undecided: checking this history needs more than 1 GiB");
  if (outcome.verdict == history::Verdict::Linearizable) return std::nullopt;
  return text_drawing_of(outcome.conflict);
}

/// A forked child leaks the client. Closing it would wait for threads that only the parent has.
std::shared_ptr<app::CallClient> owned_by_this_process(std::unique_ptr<app::CallClient> client) {
  return {client.release(), [owner = getpid()](app::CallClient* each) {
            if (getpid() == owner) std::default_delete<app::CallClient>()(each);
          }};
}

/// Returns a function instead of an object, which Python could leave uninitialized.
py::cpp_function connect(const std::string& file, const std::string& key, const std::string& box) {
  return [client = owned_by_this_process(std::make_unique<app::CallClient>(file, key, box)),
          mutex = std::make_shared<std::mutex>()](
             const std::string& agent, const std::string& request, std::uint32_t timeout_ms) {
    cluster::Result result;
    {
      const py::gil_scoped_release released;
      const std::lock_guard lock(*mutex);
      result = client->call(agent, request, std::chrono::milliseconds(timeout_ms));
    }
    return py::make_tuple(result.outcome == cluster::Outcome::Replied,
                          result.outcome == cluster::Outcome::Unknown, py::bytes(result.text));
  };
}

}  // namespace

PYBIND11_MODULE(_native, native) {
  native.attr("VERSION") = app::ovid_version();
  native.attr("MESSAGE_BYTES_MAX") = agent::kContentsBytesMax;
  native.attr("VALUE_BYTES_MAX") = agent::kValueBytesMax;
  native.attr("JSON_BYTES_MAX") = entities::kJsonBytesMax;
  native.attr("TIMER_NS_MAX") = agent::kTimerMax.count();
  native.attr("FIRST_CALL_PORT") = agent::kFirstCallPort;
  native.attr("HELD_MESSAGES_MAX") = agent::kHeldMessagesMax;
  native.attr("FIRST_PEER_ROUTE") = agent::kFirstPeerRoute;
  bind_entity_enums(native);
  bind_tables(native);
  native.def("run_program", run_program);
  native.def("find_conflict", find_conflict);
  native.def("connect", connect);
  native.def("hash_slot", [](const std::string& key) { return agent::hash_slot(key); });
  native.def("redacted", [](const py::bytes& text) {
    return py::bytes(app::Redactor().redacted(std::string(text)));
  });
  native.def("flush", [] { std::fflush(stdout); });
  native.def("is_journal", app::is_journal);
  native.def("for_stream", [](int descriptor, int severity, const py::bytes& text) {
    if (!app::is_journal(descriptor)) return text;
    return py::bytes(app::journal_lines(static_cast<base::Severity>(severity), std::string(text)));
  });
  native.def("give_up", app::RunReport::give_up);
  native.def("step_time", step_time);
  native.def("choose", choose);
}

}  // namespace ovid::python
