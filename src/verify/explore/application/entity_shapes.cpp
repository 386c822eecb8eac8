#include "verify/explore/application/entity_shapes.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cmath>
#include <numeric>
#include <set>
#include <utility>

#include "agents/entities/json/parts.hpp"
#include "agents/entities/table_messages.hpp"
#include "agents/entities/trace.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "agents/entities/workload.hpp"
#include "core/base/text_hash.hpp"
#include "verify/explore/language.hpp"

namespace ovid::explore {
namespace {

constexpr std::size_t kShapesMax = 20'000;
constexpr std::size_t kShapedEntriesMax = 32;
constexpr int kShapeDepthMax = 4;
constexpr std::size_t kReusedBytesMax = 100;
/// A handler may do work in proportion to an argument, so it must not get a timestamp.
constexpr double kReusedNumberMax = 100'000;

/// Returns whether a string is not a word, or has an invented key as a part, as "order-a" does.
bool is_data(std::string_view text) {
  const auto is_letter_at = [&](std::size_t i) {
    return i < text.size() && std::isalpha(static_cast<unsigned char>(text[i])) != 0;
  };
  if (!is_word(text)) return true;
  for (std::size_t i = 0; i < text.size(); ++i)
    if ((i == 0 || !is_letter_at(i - 1)) && !is_letter_at(i + 1) &&
        std::ranges::count(entities::kWorkloadKeys, text.substr(i, 1)) > 0)
      return true;
  return false;
}

class ShapeReader {
 public:
  EntityShape read(const entities::ApplicationState::Item& entity) && {
    for (const auto& [name, json] : entities::fields_in(entity.json))
      if (name != entities::kWorkflowField)
        add(name, json, 0);
      else
        for (const auto& [member, value] : entities::json_parts(json))
          if (member != "journal" && member != "awaits") add(member, value, 1);
    std::size_t entries = 0;
    entity.tables.visit({}, false, [&](const entities::Tables::Entry& each) {
      add(each.table, entities::key_in(each.key).dump(), 1);
      add(each.table, each.value.json, 1);
      note(each.table, "entries",
           entity.tables.count(entities::range_of({std::string(each.table)})) > 1);
      return ++entries < kShapedEntriesMax;
    });
    shape_.hash = std::accumulate(coarse_.begin(), coarse_.end(), std::uint64_t{1});
    shape_.fields.assign(fine_.begin(), fine_.end());
    return std::move(shape_);
  }

 private:
  void note(std::string_view name, std::string_view kind, bool is_several = false) {
    const std::uint64_t hash = base::text_hash(kind, base::text_hash(name));
    coarse_.insert(hash);
    fine_.insert(hash + (is_several ? 1 : 0));
  }

  void keep_string(std::string_view name, std::string json, bool is_word) {
    if (json.size() <= kReusedBytesMax)
      shape_.strings.push_back({entities::plain_name(name), std::move(json), is_word});
  }

  void add(std::string_view name, std::string_view json, int depth) {
    double number = 0;
    if (json.starts_with('{') || json.starts_with('[')) {
      add_parts(name, entities::json_parts(json), depth);
    } else if (json.starts_with('"') && json.size() > 2) {
      const bool is_word = !is_data(json.substr(1, json.size() - 2));
      note(name, is_word ? json : "data");
      keep_string(name, std::string(json), is_word);
    } else if (std::from_chars(json.begin(), json.end(), number).ec == std::errc() && number != 0) {
      note(name, number < 0 ? "negative" : "positive", number > 1);
      if (std::string plain = entities::plain_name(name); std::abs(number) <= kReusedNumberMax)
        shape_.numbers.push_back({std::move(plain), std::string(json)});
    } else {
      note(name, json);
    }
  }

  void add_parts(std::string_view name, std::vector<entities::JsonPart> parts, int depth) {
    note(name, parts.empty() ? "empty" : "entries", parts.size() > 1);
    parts.resize(depth < kShapeDepthMax ? std::min(parts.size(), kShapedEntriesMax) : 0);
    for (const auto& [member, json] : parts) {
      const bool is_key = is_data(member);
      if (!member.empty()) keep_string(name, '"' + std::string(member) + '"', !is_key);
      add(is_key || member.empty() ? name : member, json, depth + 1);
    }
  }

  EntityShape shape_;
  std::set<std::uint64_t> coarse_, fine_;
};

}  // namespace

const EntityShape& EntityShapes::of(const entities::ApplicationState::Item* entity) {
  if (known_.size() > kShapesMax) known_.clear();
  const auto [at, is_new] = known_.try_emplace(entity ? entity->digest() : 0);
  if (is_new && entity) at->second = ShapeReader().read(*entity);
  return at->second;
}

}  // namespace ovid::explore
