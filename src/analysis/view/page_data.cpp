#include "analysis/view/page_data.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>

#include <nlohmann/json.hpp>

#include "core/record/numbers.hpp"

namespace ovid::view {
namespace {

using record::append_number;
using record::append_text;

/// Texts in the order in which they were first asked for.
class Words {
 public:
  std::size_t place_of(std::string_view word) {
    const auto known = places_.find(word);
    if (known != places_.end()) return known->second;
    return places_.emplace(std::string(word), places_.size()).first->second;
  }
  std::vector<std::string> all() const {
    std::vector<std::string> words(places_.size());
    for (const auto& [word, place] : places_) words[place] = word;
    return words;
  }

 private:
  std::map<std::string, std::size_t, std::less<>> places_;
};

bool is_digit(char c) {
  return c >= '0' && c <= '9';
}
bool is_in_word(char c) {
  return is_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
}

/// The text without its numbers, which are appended to `numbers`. Digits that would not come back
/// the same from a number stay in the text, as do those within a word.
std::string without_numbers(std::string_view text, std::string& numbers) {
  constexpr std::size_t kDigitsMax = 9;  // less than 32 bits
  constexpr char kGap = 1;
  std::string pattern;
  for (std::size_t at = 0; at < text.size();) {
    const auto end = static_cast<std::size_t>(
        std::find_if_not(text.begin() + at, text.end(), is_in_word) - text.begin());
    const std::string_view word = text.substr(at, std::max<std::size_t>(end - at, 1));
    at += word.size();
    const bool is_number = word.size() <= kDigitsMax &&
                           std::all_of(word.begin(), word.end(), is_digit) &&
                           (word.size() == 1 || word.front() != '0');
    if (!is_number) {
      pattern += word;
      continue;
    }
    std::uint64_t value = 0;
    for (const char digit : word) value = value * 10 + static_cast<std::uint64_t>(digit - '0');
    append_number(numbers, value);
    pattern += kGap;
  }
  return pattern;
}

struct Columns {
  std::string time;
  std::string node;
  std::string kind;
  std::string peer;
  std::string first;
  std::string count;
  std::string pattern;
  std::string numbers;
  std::string causes;
  std::string cause;
};

class Encoder {
 public:
  explicit Encoder(const Diagram& diagram) : diagram_(diagram) {}

  std::string encode() {
    for (std::uint32_t row = 0; row < diagram_.rows().size(); ++row) add(row);
    std::string bytes;
    append_text(bytes, head());
    append_number(bytes, diagram_.rows().size());
    const Columns& c = columns_;
    for (const std::string* each : {&c.time, &c.node, &c.kind, &c.peer, &c.first, &c.count})
      bytes += *each;
    std::string patterns;
    for (const std::string& each : patterns_.all()) (patterns += each) += '\n';
    append_text(bytes, patterns);
    for (const std::string* each : {&c.pattern, &c.numbers, &c.causes, &c.cause}) bytes += *each;
    return bytes;
  }

 private:
  void add(std::uint32_t number) {
    const Diagram::Row& row = diagram_.rows()[number];
    const auto peer = peer_of(*row.told);
    const auto column = peer ? diagram_.column(*peer) : std::nullopt;
    const Records records = records_of(*row.told);
    append_number(columns_.time, static_cast<std::uint64_t>((row.at - last_).count()));
    last_ = row.at;
    append_number(columns_.node, row.column);
    append_number(columns_.kind, kinds_.place_of(name_of(*row.told)));
    append_number(columns_.peer, column ? *column + 1U : 0U);
    append_number(columns_.first, records.first);
    append_number(columns_.count, records.count);
    append_number(columns_.pattern, patterns_.place_of(without_numbers(
                                        text_of(*row.told, diagram_.names()), columns_.numbers)));
    const auto causes = diagram_.causes(number);
    append_number(columns_.causes, causes.size() * 2 + row.cause_lost);
    for (const std::uint32_t cause : causes) append_number(columns_.cause, number - cause);
  }

  std::string head() const {
    nlohmann::json head = {
        {"kinds", kinds_.all()},
        {"remarks", diagram_.remarks()},
        {"start",
         std::chrono::duration<double, std::milli>(diagram_.begin().time_since_epoch()).count()},
        {"nodes", nlohmann::json::array()},
        {"broken", nullptr},
    };
    for (const base::NodeId node : diagram_.nodes()) {
      head["nodes"].push_back({{"id", node.value}});
      if (!diagram_.names().empty()) head["nodes"].back()["id"] = diagram_.names().of(node);
    }
    if (const auto& broken = diagram_.broken())
      head["broken"] = {{"at", broken->at.count()}, {"why", broken->why}};
    return head.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  }

  const Diagram& diagram_;
  Columns columns_;
  Words kinds_;
  Words patterns_;
  base::Duration last_{};
};

}  // namespace

std::string page_data_of(const Diagram& diagram) {
  return Encoder(diagram).encode();
}

}  // namespace ovid::view
