#pragma once

// The workload of an application that defines none, for simulations and searches. Its calls are
// drawn from the JSON Schemas of the public methods. Entities have few keys, and strings are those
// keys, so that an argument often names another entity.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agents/entities/call_values.hpp"
#include "agents/entities/string_formats.hpp"
#include "core/base/finding.hpp"
#include "ovid/app/agent_kinds.hpp"

namespace ovid::entities {

/// Selects among Schema::comparisons.
enum class Compared : std::uint8_t {
  All,    ///< A value whose variable is no parameter goes to all, unless the code assigns it.
  Named,  ///< A value goes only to the parameters that have the name of its variable.
  None,
};

/// Learns formats from the calls that one entity can take without help from others. The result
/// depends only on the code.
StringFormats probe_formats(Application& application, std::uint32_t version);

/// Draws a call of a public method that is not a query; nullopt if there is none. It has one of two
/// keys, the numbers 0 to 2 and the compared values, so a search can enumerate all calls.
std::optional<Call> draw_call(const Schema& schema, const app::RandomBelow& random,
                              Compared compared = Compared::None);

/// An endless sequence of such calls, for the simulator. A workflow's key can be started only once,
/// so after every few calls, "a" and "b" give way to "a2" and "b2", and so on.
struct DefaultCalls {
  std::shared_ptr<Application> application;
  std::uint32_t version = 0;
  /// The result of the one probe that all runs of a process share.
  std::shared_ptr<std::optional<StringFormats>> formats;
  app::RandomBelow random;
  /// If this is set, half of all other keys and strings are fresh too. That is for entities which
  /// start workflows.
  bool renews_entities = false;
  std::uint64_t drawn = 0;

  std::optional<std::string> operator()();
};

/// Returns a workload whose `next` is `calls`, and whose final lines are every query with
/// the keys "a" and "b". kind_of() makes it the default of AgentKind::calls.
app::TerminalWorkload default_workload(const DefaultCalls& calls);

/// Returns the calls of one random walk. They also have a third key, -1, the constants of the code
/// with their neighbours, and all compared strings. The function borrows the schema.
std::function<std::optional<Call>()> varied_workload(const Schema& schema,
                                                     const app::RandomBelow& random);
/// Proposes a number or a string, as JSON, for the parameter or field with this plain_name(). An
/// empty text is no proposal.
using Suggestion = std::function<std::string(std::string_view name, bool is_number)>;
using ArgumentSource = std::function<std::string(const Schema::Method&)>;
/// Draws arguments as that workload does, except where a suggestion fits.
ArgumentSource varied_arguments(const Schema& schema, const app::RandomBelow& random,
                                Suggestion suggest);
/// Says which keys and numbers that workload draws, for a summary.
std::string varied_values_text(const Schema& schema);
/// Returns every query with each key that either workload draws, and one set of arguments.
std::vector<Call> default_queries(const Schema& schema);

/// Returns the largest magnitude of a number in the arguments of an invented call. A value that
/// is only meant to get past a comparison with its own parameter asks for no work, and is left out.
double largest_number_in(std::string_view request, const Schema& schema);

/// The simulator and the search both warn if no call of a workload has taken effect.
base::Finding refused_calls_warning();

}  // namespace ovid::entities
