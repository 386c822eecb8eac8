#include "analysis/history/reading.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "analysis/history/jepsen.hpp"
#include "analysis/history/json_lines.hpp"
#include "core/base/shown.hpp"

namespace ovid::history {
namespace {

enum class Format { JsonLines, JepsenLog, JepsenMaps };

constexpr std::string_view kSpace = " \t\r";

/// By the first line that is not blank.
std::optional<Format> format_of(std::string_view line) {
  if (line.find("jepsen.") != std::string_view::npos && !line.starts_with('{') &&
      !line.starts_with('#'))
    return Format::JepsenLog;
  const std::size_t brace = line.find('{');
  if (brace != 0 && !line.starts_with('#')) return std::nullopt;
  const std::size_t first = line.find_first_not_of(kSpace, brace + 1);
  if (first == std::string_view::npos) return std::nullopt;
  if (line[first] == ':') return Format::JepsenMaps;
  return line[first] == '"' ? std::optional(Format::JsonLines) : std::nullopt;
}

class HistoryReader {
 public:
  /// Returns what is wrong with the line, which is not blank.
  std::optional<std::string> read(std::string_view line, std::size_t number) {
    if (!format_ && !(format_ = format_of(line)))
      return fmt::format("is no operation of a history: {}", base::shown(line));
    const auto time = static_cast<std::int64_t>(number);
    switch (*format_) {
      case Format::JsonLines:
        return read_json(line, number);
      case Format::JepsenLog:
        return jepsen_.read_log(line, time);
      case Format::JepsenMaps:
        return jepsen_.read_map(line, time);
    }
    return std::nullopt;
  }

  History history() {
    if (format_ == Format::JsonLines) return {std::move(operations_), true, false};
    return {jepsen_.operations(), false, format_ == Format::JepsenMaps};
  }

 private:
  std::optional<std::string> read_json(std::string_view line, std::size_t number) {
    auto one = read_line(line);
    if (auto* wrong = std::get_if<std::string>(&one)) return std::move(*wrong);
    operations_.push_back(std::get<Operation>(std::move(one)));
    operations_.back().line = number;
    return std::nullopt;
  }

  std::optional<Format> format_;
  std::vector<Operation> operations_;
  JepsenReader jepsen_;
};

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
      return Damage{each.line, fmt::format("{} is no operation of the model {}", text_of(each.kind),
                                           name_of(model))};
    if (!has_keys && !each.key.empty())
      return Damage{each.line,
                    fmt::format("has a key, but the model {} has only one value", name_of(model))};
  }
  return std::nullopt;
}

}  // namespace

std::variant<History, Damage> read(std::string_view text, std::optional<Model> model) {
  HistoryReader reader;
  std::size_t number = 0;
  while (!text.empty()) {
    ++number;
    const std::size_t end = std::min(text.find('\n'), text.size());
    std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    line.remove_prefix(std::min(line.find_first_not_of(kSpace), line.size()));
    line = line.substr(0, line.find_last_not_of(kSpace) + 1);
    if (line.empty()) continue;
    if (auto what = reader.read(line, number)) return Damage{number, *std::move(what)};
  }
  History history = reader.history();
  if (history.operations.empty()) return Damage{std::max<std::size_t>(number, 1), "no operations"};
  if (model) {
    if (auto damage = misfit(history.operations, *model)) return *std::move(damage);
    history.has_appends = model == Model::AppendKv;
  }
  history.has_appends |= std::any_of(history.operations.begin(), history.operations.end(),
                                     [](const auto& each) { return each.kind == Kind::Append; });
  return history;
}

}  // namespace ovid::history
