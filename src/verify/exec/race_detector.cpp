#include "verify/exec/race_detector.hpp"

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <limits>

#include <fmt/format.h>

#include "core/base/check.hpp"

namespace ovid::exec {
namespace {

constexpr std::string_view kGoHeading = "WARNING: DATA RACE";
constexpr std::string_view kSanitizerHeading = "WARNING: ThreadSanitizer: ";
constexpr std::string_view kClosingRule = "\n==================";
constexpr std::size_t kReportBytesMax = 65536;
/// The detector's metadata for the lowest addresses lies in this range.
constexpr std::uint64_t kShadowBegin = 0x3000'0000'0000, kShadowEnd = kShadowBegin + (1 << 26);

}  // namespace

bool has_shadow_memory(int process) {
  std::ifstream mappings(fmt::format("/proc/{}/maps", process));
  for (std::uint64_t begin = 0; mappings >> std::hex >> begin;) {
    if (begin >= kShadowBegin) return begin < kShadowEnd;
    mappings.ignore(std::numeric_limits<std::streamsize>::max(), '\n');
  }
  return false;
}

void RaceReport::scan(std::string_view log) {
  text_ += log;
  if (has_begun_) return;
  const std::size_t heading = std::min(text_.find(kGoHeading), text_.find(kSanitizerHeading));
  has_begun_ = heading != std::string::npos;
  text_.erase(
      0, has_begun_ ? heading : text_.size() - std::min(text_.size(), kSanitizerHeading.size()));
}

bool RaceReport::is_complete() const {
  return has_begun_ && (text().size() < text_.size() || text_.size() > kReportBytesMax);
}

std::string RaceReport::kind() const {
  if (text().starts_with(kGoHeading)) return "data race";
  const std::string_view rest = text().substr(kSanitizerHeading.size());
  return std::string(rest.substr(0, std::min(rest.find(" ("), rest.find('\n'))));
}

std::string_view RaceReport::text() const {
  base::check(has_begun_, "a race report is read only after its heading");
  return std::string_view(text_).substr(0, text_.find(kClosingRule));
}

}  // namespace ovid::exec
