#include "platform/cli/suggestion.hpp"

#include <algorithm>
#include <cctype>
#include <string_view>

namespace ovid::app {
namespace {

constexpr std::size_t kMisspeltBytesMax = 40;

/// The optimal string alignment distance: insertions, deletions, substitutions and transpositions.
std::size_t alignment_distance(std::string_view a, std::string_view b) {
  std::vector cost(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
  for (std::size_t i = 0; i <= a.size(); ++i)
    for (std::size_t j = 0; j <= b.size(); ++j) {
      std::size_t& best = cost[i][j] = i + j;
      if (i == 0 || j == 0) continue;
      const bool is_same = std::tolower(static_cast<unsigned char>(a[i - 1])) == b[j - 1];
      best = std::min({cost[i - 1][j] + 1, cost[i][j - 1] + 1, cost[i - 1][j - 1] + !is_same});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
        best = std::min(best, cost[i - 2][j - 2] + 1);
    }
  return cost.back().back();
}

std::string_view without_dashes(std::string_view word) {
  return word.substr(std::min(word.find_first_not_of('-'), word.size()));
}

}  // namespace

std::string suggestion_for(const std::string& typed, const std::vector<std::string>& names) {
  const std::string_view word = without_dashes(typed);
  if (word.size() > kMisspeltBytesMax || word.find_first_of("./") != word.npos) return {};
  std::string closest;
  std::size_t limit = std::min<std::size_t>(word.size() / 3, 2) + 1;
  for (const std::string& each : names) {
    const std::string_view name = without_dashes(each);
    std::size_t distance = alignment_distance(word, name);
    // An abbreviation or a longer form, such as "simulate", counts as one mistake.
    if (std::min(word.size(), name.size()) >= 3 &&
        (word.starts_with(name) || name.starts_with(word)))
      distance = std::min<std::size_t>(distance, 1);
    if (distance >= limit) continue;
    limit = distance;
    closest = each;
  }
  return closest.empty() ? "" : " (did you mean " + closest + "?)";
}

std::string dash_mistake(const std::string& word) {
  std::string plain = word;
  for (const std::string_view dash :
       {"\u2010", "\u2011", "\u2012", "\u2013", "\u2014", "\u2015", "\u2212", "\uff0d"})
    for (std::size_t at = 0; (at = plain.find(dash, at)) != std::string::npos;)
      plain.replace(at, dash.size(), "-");
  if (plain == word) return {};
  // A word processor turns two hyphens into one dash.
  if (plain.size() > 2 && word[0] != '-' && plain[0] == '-' && plain[1] != '-')
    plain.insert(0, "-");
  return "the argument " + word + " has a typographic dash (did you mean " + plain + "?)";
}

}  // namespace ovid::app
