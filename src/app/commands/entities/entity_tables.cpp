#include "app/commands/entities/entity_tables.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/entities/json/parts.hpp"
#include "agents/entities/table_messages.hpp"
#include "app/commands/entities/entity_items.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/os/invocation.hpp"

namespace ovid::app {
namespace {

using entities::EntryPage;
using entities::EntrySelection;

/// Without --table, the text has only the beginning of a longer value.
constexpr std::size_t kPreviewBytesMax = 200;

const char* kind_of_key(const nlohmann::json& key) {
  return key.is_string() ? "strings" : key.is_array() ? "arrays" : "integers";
}

/// Returns the stored key that --start stands for, in a table with these first and last keys.
std::string start_key(const std::string& text, const nlohmann::json& first,
                      const nlohmann::json& last) try {
  auto key = nlohmann::json::parse(text, nullptr, false);
  if (key.is_discarded() || (first.is_string() && last.is_string() && !key.is_string())) key = text;
  const std::string_view kind = kind_of_key(first);
  if (kind == kind_of_key(last) && kind != kind_of_key(key))
    throw entities::TableError(
        fmt::format("the keys of the table are {}, such as {}", kind, base::shown(first.dump())));
  return entities::stored_key(key);
} catch (const entities::TableError& error) {
  throw base::CannotStart(fmt::format("--start `{}`: {}", base::shown(text), error.what()));
}

/// Returns a key as one word of a shell, in ASCII.
std::string key_word(const nlohmann::json& key) {
  std::string word;
  for (const char each : key.dump(-1, ' ', /*ensure_ascii=*/true))
    word += each == '\'' ? "\\u0027" : std::string(1, each);
  return key.is_number() ? word : "'" + word + "'";
}

class TablePager {
 public:
  TablePager(const OperatorOptions& options, const ReadEntries& read)
      : options_(options),
        read_(read),
        limit_(static_cast<std::size_t>(
            options.limit.value_or(options.table.empty() ? kFirstEntries : kEntriesPerPage))) {}

  /// Returns false if the shard knows no tables.
  bool add(const std::string& name) {
    std::optional<EntryPage> page = entries_from(selection_of(name));
    if (!page) return false;
    std::optional<nlohmann::json> next;
    if (page->entries.size() > limit_) {
      next = entities::key_in(page->entries.back().first);
      page->entries.pop_back();
    }
    lines_ += fmt::format("table: {}, {} {}\n", base::on_one_line(name), page->count,
                          page->count == 1 ? "entry" : "entries");
    std::vector<std::string> entries;
    for (const auto& [stored, value] : page->entries) {
      const std::string key = entities::key_in(stored).dump();
      const std::size_t shown_max = options_.table.empty() ? kPreviewBytesMax : value.json.size();
      lines_ += fmt::format("  {}: {}\n", base::on_one_line(key),
                            base::on_one_line(base::truncated(value.json, shown_max)));
      entries.push_back(
          fmt::format(R"({{"key":{},"value":{},"version":{}}})", key, value.json, value.version));
    }
    if (next) lines_ += "  next page: " + command_for(name, *next) + "\n";
    json_.push_back(fmt::format(R"({{"name":{},"count":{},"entries":[{}],"next":{}}})",
                                dumped_items(name), page->count, fmt::join(entries, ","),
                                next ? next->dump() : "null"));
    return true;
  }

  ShownTables shown() const { return {lines_, fmt::format("[{}]", fmt::join(json_, ","))}; }

 private:
  std::optional<nlohmann::json> outer_key(const std::string& name, bool is_last) const {
    const auto page = read_({.table = name, .reverse = is_last, .limit = 1});
    if (!page || page->entries.empty()) return std::nullopt;
    return entities::key_in(page->entries.front().first);
  }

  /// The entry after the limit tells where the next page starts.
  EntrySelection selection_of(const std::string& name) const {
    EntrySelection selection{.table = name, .reverse = options_.reverse, .limit = limit_ + 1};
    if (options_.start.empty()) return selection;
    const auto first = outer_key(name, false);
    const auto last = outer_key(name, true);
    if (!first || !last) return selection;
    const std::string key = start_key(options_.start, *first, *last);
    if (options_.reverse)
      selection.before = key + '\0';
    else
      selection.from = key;
    return selection;
  }

  /// Takes as many steps of the shard as the selection needs.
  std::optional<EntryPage> entries_from(EntrySelection selection) const {
    EntryPage all;
    for (;;) {
      std::optional<EntryPage> part = read_(selection);
      if (!part) return std::nullopt;
      all.count = part->count;
      selection.limit -= part->entries.size();
      std::ranges::move(part->entries, std::back_inserter(all.entries));
      if (!part->is_cut) return all;
      if (selection.reverse)
        selection.before = all.entries.back().first;
      else
        selection.from = all.entries.back().first + '\0';
    }
  }

  std::string command_for(const std::string& name, const nlohmann::json& start) const {
    return fmt::format("{}{} show {} --table {} --start {}{}{}`",
                       with_complete_commands("`ovid entities FILE ", options_), options_.agent,
                       shell_word(options_.subject), shell_word(name), key_word(start),
                       options_.limit && limit_ > 0 ? fmt::format(" --limit {}", limit_) : "",
                       options_.reverse ? " --reverse" : "");
  }

  const OperatorOptions& options_;
  const ReadEntries& read_;
  const std::size_t limit_;
  std::string lines_;
  std::vector<std::string> json_;
};

}  // namespace

ShownTables show_tables(const OperatorOptions& options, const std::string& state,
                        const ReadEntries& read) {
  std::vector<std::string> names;
  for (const entities::JsonPart& field : entities::json_parts(state))
    if (field.value == entities::kTableMarker) names.push_back(field.decoded_name());
  TablePager pager(options, read);
  if (options.table.empty()) {
    for (const std::string& name : names) pager.add(name);
  } else if (std::erase(names, options.table) == 0 || !pager.add(options.table)) {
    throw base::CannotStart(base::on_one_line(fmt::format(
        "{} has no table `{}`; it has {}", base::shown(options.subject), base::shown(options.table),
        names.empty() ? "none" : fmt::format("{}", fmt::join(names, ", ")))));
  }
  return pager.shown();
}

}  // namespace ovid::app
