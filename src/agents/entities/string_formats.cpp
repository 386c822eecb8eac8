#include "agents/entities/string_formats.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cctype>
#include <ranges>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/call_values.hpp"
#include "agents/entities/json/parts.hpp"
#include "core/base/replaced.hpp"

namespace ovid::entities {
namespace {

struct StringFormat {
  /// The letter of a drawn string selects among the alternatives. {0} is that string, {1} a number
  /// that no other has, and {2} is 1 for "a", 2 for "b" and 3 for "c".
  std::string_view pattern;
  std::string_view hint{};  // A parameter whose name ends with this gets the format first.
};
constexpr auto kCommonFormats = std::to_array<StringFormat>({
    {"name{0}"},
    {"{0}@example.com", "email"},
    {"https://example.com/{0}", "url"},
    {"00000000-0000-4000-8000-{1:012}", "uuid"},
    {"2023-12-0{2}", "date"},  // shortly after the clock of a test begins
    {"2050-01-0{2}"},
    {"2000-01-0{2}"},
    {"2023-12-0{2}T12:00:00Z"},
    {"2050-01-0{2}T12:00:00Z"},
    {"1{2}:00"},
    {"UTC|Europe/Paris|Asia/Tokyo", "zone"},
    {"USD|EUR|GBP", "currency"},
    {"usd|eur|gbp"},
    {"US|DE|GB", "country"},
    {"en|de|fr", "language"},
    {"+1202555010{2}", "phone"},
    {"1{1:04}"},
    {"{2}.50"},
    {"4242424242424242|5555555555554444|4111111111111111"},
    {"DE89370400440532013000|GB82WEST12345698765432|NL91ABNA0417164300", "iban"},
    {"192.0.2.{2}"},
    {"{0}.example.com"},
    {"{2}.0.0"},
    {"Correct-horse-{1}-battery", "password"},
});
/// A string that has no format, and that no entity has seen. If it is accepted, the state was the
/// obstacle. Otherwise its reason is the one that a format must change.
constexpr std::string_view kControlString = "zq";
constexpr std::uint64_t kDryRunsMax = 5000;
constexpr std::uint64_t kPlainCallOdds = 10;
constexpr std::size_t kFreshDigitsMax = 6;

/// Matches a key of a workload, which may be padded or fresh, as "aaa" and "a2" are.
bool is_drawn(std::string_view text) {
  if (std::ranges::count(kWorkloadKeys, text.substr(0, 1)) == 0) return false;
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(text.front())));
  return text.size() <= kFreshDigitsMax && text.find_first_not_of("0123456789") == text.npos;
}

std::string in_format(const std::string& drawn, std::size_t format) {
  const int letter = drawn.front() - 'a';
  const int round = std::stoi("0" + drawn.substr(drawn.find_last_of(drawn.front()) + 1));
  std::string_view pattern;
  for (const auto each :
       kCommonFormats.at(format).pattern | std::views::split('|') | std::views::take(letter + 1))
    pattern = std::string_view(each);
  return fmt::format(fmt::runtime(pattern), drawn, 1 + letter + round * std::ssize(kWorkloadKeys),
                     1 + letter);
}

std::string without_digits(std::string text) {
  std::erase_if(text, [](unsigned char each) { return std::isdigit(each) != 0; });
  return text;
}

/// The key of a call, or a parameter, that has drawn strings.
struct Slot {
  std::string parameter;  // All methods of a type share that of the key.
  std::string name;
  std::map<std::size_t, std::string> drawn{};  // by position in values_of()

  void fill(std::vector<Scalar>& values, std::size_t format) const {
    for (const auto& [position, text] : drawn)
      values[position].json = json_of(in_format(text, format));
  }
};

std::vector<Slot> slots_of(const Call& call) {
  std::vector<Slot> slots;
  const std::vector<Scalar> values = values_of(call);
  for (std::size_t i = 0; i < values.size(); ++i) {
    const std::string text = json_string(values[i].json);
    if (!is_drawn(text)) continue;
    const std::string& name = values[i].name;
    const std::string parameter =
        i == 0 ? call.entity.type : fmt::format("{}.{} {}", call.entity.type, call.method, name);
    const auto known = std::ranges::find(slots, parameter, &Slot::parameter);
    (known != slots.end() ? *known : slots.emplace_back(parameter, name)).drawn[i] = text;
  }
  return slots;
}

}  // namespace

/// Validation usually checks one parameter after the other, so a format that changes the reason of
/// a refusal has probably passed its check. A depth-first search follows those changes.
class StringFormats::Search {
 public:
  Search(StringFormats& known, const Call& plain, const DryRun& run)
      : known_(known), call_(known.formatted(plain)), run_(run) {}

  /// Returns whether the call is accepted with `chosen`.
  bool run(const std::vector<Slot>& open) {
    const std::vector<Scalar> values = values_of(call_);
    std::vector<Scalar> hinted = values, control = values;
    for (const Slot& slot : open)
      for (std::size_t format = 0; format < kCommonFormats.size(); ++format)
        if (const std::string_view hint = kCommonFormats.at(format).hint;
            !hint.empty() && slot.name.ends_with(hint)) {
          slot.fill(hinted, chosen[slot.parameter] = format);
          fill_with_control(control, slot);
        }
    // One reason may cover several parameters, and then only their names help.
    if (!chosen.empty() && refusal_of(control)) return !refusal_of(hinted) || descend(hinted, open);
    chosen.clear();
    return descend(values, open);
  }

  std::map<std::string, std::size_t> chosen;  // by Slot::parameter

 private:
  bool choose(const Slot& slot, std::size_t format) {
    chosen[slot.parameter] = format;
    return true;
  }

  static void fill_with_control(std::vector<Scalar>& values, const Slot& slot) {
    for (const auto& [position, text] : slot.drawn) values[position].json = json_of(kControlString);
  }

  /// A reason may quote the value of `slot`, which is then left out.
  std::optional<std::string> refusal_of(const std::vector<Scalar>& values,
                                        const Slot* slot = nullptr) {
    if (++known_.dry_runs_ > kDryRunsMax) return "";
    return run_(with_values(call_, values)).transform([&](std::string reason) {
      if (slot)
        for (const auto& [position, text] : slot->drawn)
          reason = base::replaced(reason, json_string(values[position].json), "");
      return without_digits(std::move(reason));
    });
  }

  bool descend(const std::vector<Scalar>& values, const std::vector<Slot>& open) {
    for (const Slot& slot : open) {
      std::vector<Scalar> changed = values;
      fill_with_control(changed, slot);
      const std::optional<std::string> usual = refusal_of(changed, &slot);
      if (!usual || known_.unrelated_.contains(slot.parameter + "\n" + *usual)) continue;
      std::map<std::string, std::size_t> by_reason;
      for (std::size_t format = 0; format < kCommonFormats.size(); ++format) {
        slot.fill(changed, format);
        const std::optional<std::string> reason = refusal_of(changed, &slot);
        if (!reason) return choose(slot, format);
        if (reason != usual) by_reason.try_emplace(*reason, format);
      }
      if (by_reason.empty()) known_.unrelated_.insert(slot.parameter + "\n" + *usual);
      std::vector<Slot> others = open;
      std::erase_if(others, [&](const Slot& each) { return each.parameter == slot.parameter; });
      for (const auto& [reason, format] : by_reason) {
        slot.fill(changed, format);
        if (descend(changed, others)) return choose(slot, format);
      }
    }
    return false;
  }

  StringFormats& known_;
  const Call call_;
  const DryRun& run_;
};

bool StringFormats::learn(const Call& plain, const std::optional<std::string>& refusal,
                          const DryRun& run) {
  const std::string method = plain.entity.type + "." + plain.method + "\n";
  std::vector<Slot> open = slots_of(plain);
  std::erase_if(open, [&](const Slot& each) {
    if (!refusal) accepted_.insert(method + each.parameter);
    return accepted_.contains(method + each.parameter);
  });
  // A search fails while the state is an obstacle too, so it is repeated, but ever more seldom.
  if (open.empty() || dry_runs_ >= kDryRunsMax ||
      !std::has_single_bit(++refusals_[method + without_digits(refusal.value())]))
    return false;
  Search search(*this, plain, run);
  if (!search.run(open)) return false;
  for (const Slot& slot : open)
    if (const auto found = search.chosen.find(slot.parameter); found != search.chosen.end())
      by_name_[slot.name] = by_parameter_[slot.parameter] = found->second;
  return true;
}

Call StringFormats::formatted(const Call& plain) const {
  if (by_name_.empty()) return plain;
  std::vector<Scalar> values = values_of(plain);
  for (const Slot& slot : slots_of(plain))
    if (by_name_.contains(slot.name))
      slot.fill(values, by_parameter_.contains(slot.parameter) ? by_parameter_.at(slot.parameter)
                                                               : by_name_.at(slot.name));
  return with_values(plain, values);
}

Call StringFormats::mostly_formatted(const Call& plain, const app::RandomBelow& random) const {
  const Call call = formatted(plain);
  return call == plain || random(kPlainCallOdds) == 0 ? plain : call;
}

std::set<std::string> StringFormats::examples() const {
  std::set<std::string> values;
  for (const auto& [parameter, format] : by_parameter_)
    values.insert(json_of(in_format("a", format)));
  return values;
}

}  // namespace ovid::entities
