#include "verify/explore/novelty.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <string_view>
#include <utility>

#include "core/base/text_hash.hpp"

namespace ovid::explore {
namespace {

constexpr std::size_t kSymbolLengthMax = 24;
constexpr std::size_t kScannedBytesMax = 200;  ///< of a message

std::uint64_t mixed(std::uint64_t hash, auto value) {
  return sim::SeededRandom(hash * 31 + static_cast<std::uint64_t>(value)).next();
}

std::optional<std::int64_t> leading_number(std::string_view text) {
  std::int64_t number = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), number).ec != std::errc())
    return std::nullopt;
  return number;
}

/// Reads "7", "[a, b]" or "leader".
Field field_of(std::string_view name, std::string_view text) {
  Field field{base::text_hash(name), Field::Kind::Symbol, symbol_of(text)};
  if (const auto number = leading_number(text)) return {field.name, Field::Kind::Number, *number};
  if (!text.starts_with('[') || !text.ends_with(']')) return field;
  field = {field.name, Field::Kind::List};
  for (text = text.substr(1, text.size() - 2); !text.empty(); ++field.value) {
    const std::string_view item = text.substr(0, text.find(','));
    if (field.items.size() < kFieldItemsMax) field.items.push_back(base::text_hash(item));
    text.remove_prefix(std::min(text.size(), item.size() + 1));
  }
  return field;
}

/// An agent that describes no fields still shows its role by its timers.
void read_described_fields(const Process& process, std::vector<Field>& fields) {
  for (const auto& [name, text] : process.describing().describe_fields())
    if (!name.ends_with(']')) fields.push_back(field_of(name, text));
  if (!fields.empty()) return;
  std::uint64_t timers = 0;
  for (const Timer& timer : process.timers()) timers += mixed(0, std::min(timer.id.value, 16U));
  fields.push_back({1, Field::Kind::Symbol, static_cast<std::int64_t>(timers)});
  fields.push_back({2, Field::Kind::Number, static_cast<std::int64_t>(process.starts())});
}

std::pair<std::uint64_t, std::uint64_t> key_of(const Field& field) {
  return {field.entry, field.name};
}

bool diverge(const Field& one, const Field& other) {
  const auto [left, right] = std::ranges::mismatch(one.items, other.items);
  return left != one.items.end() && right != other.items.end();
}

}  // namespace

bool is_word(std::string_view text) {
  const auto is_digit = [](unsigned char each) { return std::isdigit(each) != 0; };
  return text.size() <= kSymbolLengthMax && std::ranges::none_of(text, is_digit);
}

std::int64_t symbol_of(std::string_view text) {
  return static_cast<std::int64_t>(base::text_hash(is_word(text) ? text : "0"));
}

std::vector<std::uint64_t> step_features(const ApplicationProcess& application,
                                         EntityShapes& shapes) {
  const ApplicationProcess::Branch& branch = application.branch();
  const EntityShape& shape = shapes.of(application.state().state_of(branch.entity));
  std::vector<std::uint64_t> features{branch.attempt, shape.hash};
  features.insert(features.end(), shape.fields.begin(), shape.fields.end());
  for (const ApplicationProcess::Item* each : application.state().moves()) {
    std::uint64_t work = mixed(base::text_hash(each->name), each->entity == branch.entity);
    if (std::ranges::count(features, work) > 0) ++work;  // Two of a kind may race.
    features.push_back(work);
  }
  // A later step may need what another entity has, which the shortest prefix would lack.
  for (const auto& each : application.state().items(entities::ApplicationState::Kind::Entity))
    if (each->entity != branch.entity)
      for (const auto field : shapes.of(each.get()).fields)
        features.push_back(base::text_hash(each->entity.type, field));
  return features;
}

const Field* FeatureReader::Agent::find(std::uint64_t entry, std::uint64_t name) const {
  const std::pair key(entry, name);
  const auto found = std::ranges::lower_bound(fields, key, {}, key_of);
  return found == fields.end() || key_of(*found) != key ? nullptr : &*found;
}

void FeatureReader::refresh(const Execution& execution, Index agent) {
  const Process& process = execution.process(agent);
  Agent& own = agents_[agent];
  if (std::exchange(own.steps, process.steps()) == process.steps()) return;
  former_.clear();
  former_.swap(own.fields);
  Language* const language = execution.model().language;
  if (process.agent() && !(language && language->read_fields(*process.agent(), own.fields)))
    read_described_fields(process, own.fields);
  std::ranges::sort(own.fields, {}, key_of);
  for (const Field& before : former_) {
    if (before.entry != 0) break;
    if (const Field* now = own.find(0, before.name); !now || now->value != before.value)
      varying_.insert(before.name);
  }
}

void FeatureReader::add_field(const Field& field, Summary& summary) const {
  if (field.kind == Field::Kind::Symbol) {
    summary.coarse += mixed(field.name, field.value);
    return;
  }
  int rank = 0;
  bool diverges = false;
  for (const Agent& peer : agents_)
    if (const Field* other = peer.find(field.entry, field.name);
        other && other->kind == field.kind) {
      rank += other->value < field.value ? 1 : 0;
      diverges |= diverge(field, *other);
    }
  if (diverges) summary.coarse += mixed(field.name, 0);
  summary.ranks += mixed(field.name, rank);
}

std::uint64_t FeatureReader::feature_of(const Message& message, const Channel& channel) const {
  std::string_view text = std::string_view(message.text).substr(0, kScannedBytesMax);
  std::uint64_t feature = base::text_hash(type_of(text));
  for (std::string_view word = type_of(text); !word.empty(); word = type_of(text)) {
    text = {word.end(), text.end()};
    const auto number =
        leading_number(text.substr(std::min(text.size(), text.find_first_not_of("\":= "))));
    if (!number) continue;
    for (const Index agent : {channel.from, channel.to})
      if (const Field* field = agents_[agent].find(0, base::text_hash(word)))
        feature = mixed(feature, (*number > field->value) - (*number < field->value));
  }
  return feature;
}

const Features& FeatureReader::read(const Execution& execution) {
  for (Index agent = 0; agent < agents_.size(); ++agent) refresh(execution, agent);
  summaries_.clear();
  for (const Agent& agent : agents_) {
    summaries_.emplace_back();
    for (const Field& field : agent.fields) {
      if (field.entry != summaries_.back().entry) summaries_.push_back({field.entry});
      if (field.entry != 0 || varying_.contains(field.name)) add_field(field, summaries_.back());
    }
  }
  std::ranges::sort(summaries_, {}, &Summary::entry);
  std::uint64_t all_coarse = 0;  // Sums ignore the order of the agents.
  features_[0] = {0};
  std::uint64_t entry = 0;
  for (const Summary& each : summaries_) {
    if (std::exchange(entry, each.entry) != each.entry) features_[0].push_back(0);
    features_[0].back() += mixed(each.coarse, each.ranks);
    if (entry == 0) all_coarse += mixed(each.coarse, 0);
  }
  features_[1].clear();
  for (const MessageId id : execution.state().messages)
    if (execution.is_orphan(id))
      features_[1].push_back(mixed(
          all_coarse,
          feature_of(execution.message(id), execution.model().channels[execution.channel_of(id)])));
  return features_;
}

}  // namespace ovid::explore
