#pragma once

// Reads a page of each table of an entity for `ovid entities show`, and words it as lines and as
// JSON. Values stay text, because parsing them would round their numbers.

#include <functional>
#include <optional>
#include <string>

#include "agents/entities/requests.hpp"
#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

inline constexpr int kFirstEntries = 10;
inline constexpr int kEntriesPerPage = 100;
inline constexpr int kShownEntriesMax = 100'000;

/// Asks the entity's shard. Returns nullopt if its leader is of 0.5.0.
using ReadEntries =
    std::function<std::optional<entities::EntryPage>(const entities::EntrySelection&)>;

struct ShownTables {
  std::string lines;
  std::string json;  ///< an array
};

/// Shows the tables that `state` has, or the one that the options name. Throws base::CannotStart.
ShownTables show_tables(const OperatorOptions& options, const std::string& state,
                        const ReadEntries& read);

}  // namespace ovid::app
