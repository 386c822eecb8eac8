#include "analysis/history/reading.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "analysis/history/jepsen.hpp"
#include "analysis/history/jepsen_log.hpp"
#include "analysis/history/json_lines.hpp"
#include "analysis/history/parse_error.hpp"
#include "core/base/shown.hpp"

namespace ovid::history {
namespace {

/// Reads maps, at the top level or in vectors or lists. Returns whether there was any of these.
bool read_edn_events(std::string_view text, JepsenEvents& jepsen) {
  EdnReader reader(text);
  const auto read_event = [&] {
    const std::size_t line = reader.line();
    jepsen.read(reader.next(), line);
  };
  if (!reader.more()) return false;
  while (reader.more()) {
    if (reader.accept('['))
      while (!reader.accept(']')) read_event();
    else if (reader.accept('('))
      while (!reader.accept(')')) read_event();
    else
      read_event();
  }
  return true;
}

void detect_and_read(std::string_view text, JepsenEvents& jepsen,
                     std::vector<Operation>* operations) {
  const auto starts_with_one_of = [text](std::string_view bytes, std::string_view skipped) {
    const std::size_t first = text.find_first_not_of(skipped);
    return first != std::string_view::npos && bytes.find(text[first]) != std::string_view::npos;
  };
  try {
    if (starts_with_one_of("\"", " \t\r\n[{")) return read_json(text, operations, jepsen);
    if (starts_with_one_of("{[(#;", " \t\r\n,") && read_edn_events(text, jepsen)) return;
  } catch (const ParseError&) {
    if (jepsen.has_events() || (operations && !operations->empty())) throw;
    read_jepsen_log(text, jepsen);  // a log may start with a bracket too: "[main] INFO ..."
    if (!jepsen.has_events()) throw;
    return;
  }
  read_jepsen_log(text, jepsen);
  if (jepsen.has_events()) return;
  if (text.find_first_not_of(" \t\r\n") == std::string_view::npos)
    throw ParseError(1, "the file is empty");
  throw ParseError(1, "no operations found; expected JSON, EDN or a Jepsen log: " +
                          base::shown(text.substr(0, text.find('\n'))));
}

const char* name_of(Model model) {
  switch (model) {
    case Model::Register:
      return "register";
    case Model::CasRegister:
      return "cas-register";
    case Model::Kv:
      return "kv";
    case Model::AppendKv:
      return "append-kv";
  }
  return "?";
}

bool allows(Model model, Kind kind) {
  const bool is_simple = kind == Kind::Get || kind == Kind::Put;
  switch (model) {
    case Model::Register:
      return is_simple;
    case Model::CasRegister:
      return is_simple || kind == Kind::Cas;
    case Model::Kv:
      return kind != Kind::Append;
    case Model::AppendKv:
      return is_simple || kind == Kind::Append;
  }
  return false;
}

/// The first operation that cannot be one of the model.
std::optional<Damage> misfit(const std::vector<Operation>& operations, Model model) {
  const bool has_keys = model == Model::Kv || model == Model::AppendKv;
  for (const Operation& each : operations) {
    if (!allows(model, each.kind))
      return Damage{each.line, fmt::format("{} is not supported by model {}", text_of(each.kind),
                                           name_of(model))};
    if (!has_keys && !each.key.empty())
      return Damage{each.line, fmt::format("keys are not supported by model {}", name_of(model))};
  }
  return std::nullopt;
}

}  // namespace

void read_events(std::string_view text, JepsenEvents& jepsen, std::vector<Operation>* operations) {
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff"))
    throw ParseError(1, "the file is encoded in UTF-16; convert it to UTF-8");
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);  // byte order mark
  std::string converted;
  if (text.find('\r') != std::string_view::npos) {  // a lone CR ends a line too
    converted = text;
    for (std::size_t at = 0; at < converted.size(); ++at)
      if (converted[at] == '\r' && converted[at + 1] != '\n') converted[at] = '\n';
    text = converted;
  }
  detect_and_read(text, jepsen, operations);
}

std::variant<History, Damage> read(std::string_view text, std::optional<Model> model) {
  History history;
  try {
    std::vector<Operation> operations;
    JepsenReader jepsen;
    read_events(text, jepsen, &operations);
    history = operations.empty() ? jepsen.history() : History{std::move(operations)};
  } catch (const ParseError& error) {
    return Damage{error.line(), error.what()};
  }
  if (model) {
    if (auto damage = misfit(history.operations, *model)) return *std::move(damage);
    history.has_appends = model == Model::AppendKv;
  }
  history.has_appends |= std::any_of(history.operations.begin(), history.operations.end(),
                                     [](const auto& each) { return each.kind == Kind::Append; });
  return history;
}

}  // namespace ovid::history
