#include "runtime/workers/code_monitor.hpp"

#include <algorithm>
#include <chrono>
#include <fstream>
#include <iterator>
#include <string_view>
#include <system_error>

#include <fmt/format.h>

#include "core/base/counted.hpp"
#include "core/base/text_hash.hpp"
#include "platform/os/releases.hpp"
#include "platform/zeromq/now.hpp"
#include "replication/config/kind_loader.hpp"

namespace ovid::workers {
namespace {

constexpr std::size_t kComparedBytesPerTurn = std::size_t{1} << 20;
constexpr std::chrono::milliseconds kComparisonPause{5};

}  // namespace

FileComparison::FileComparison(const std::string& contents) : size_(contents.size()) {
  for (std::size_t at = 0; at < contents.size(); at += kBlockBytes)
    hashes_.push_back(base::text_hash(std::string_view(contents).substr(at, kBlockBytes)));
}

bool FileComparison::advance(const std::string& path, std::size_t& budget) {
  const auto stamp = app::stamp_of_file(path);
  if (!stamp || stamp != stamp_) {
    stamp_ = stamp && stamp->is_recent() ? std::nullopt : stamp;
    equal_blocks_ = 0;
    differs_ = !stamp || stamp->size != size_;
  }
  for (std::string block; !differs_ && equal_blocks_ < hashes_.size(); ++equal_blocks_) {
    if (budget == 0) return false;
    std::ifstream file(path, std::ios::binary);
    if (!file) return true;  // The box may merely have run out of descriptors.
    const std::size_t offset = equal_blocks_ * kBlockBytes;
    block.assign(std::min<std::uint64_t>(kBlockBytes, size_ - offset), '\0');
    file.seekg(static_cast<std::streamoff>(offset)).read(block.data(), std::ssize(block));
    budget -= std::min(budget, block.size());
    differs_ = base::text_hash(block) != hashes_[equal_blocks_];
  }
  return true;
}

CodeMonitor::CodeMonitor(const app::AgentKinds& kinds, const std::string& service_file)
    : kinds_(kinds),
      service_file_([&] {
        std::error_code ignored;
        return std::filesystem::absolute(service_file, ignored).lexically_normal();
      }()),
      release_(app::code_directory(service_file_)) {}

void CodeMonitor::follow(const cluster::Spec& spec, const std::string& box) {
  types_.clear();
  for (const auto& [name, agent] : spec.agents) {
    const app::KindLoader* const loader = app::loader_of(kinds_, agent.type);
    if (!loader || std::ranges::count(agent.boxes, box) == 0) continue;
    types_[name] = agent.type;
    auto& files = files_[agent.type];
    if (!files.empty()) continue;
    const app::ProgramFiles program = loader->files_of(agent.type);
    for (const auto& [path, contents] : program.contents)
      files.try_emplace(program.location_of(path), contents);
  }
  compare();
}

void CodeMonitor::compare() {
  continue_at_ = base::kNever;
  if (types_.empty() || service_file_.empty()) return;
  const std::filesystem::path directory = app::code_directory(service_file_);
  is_superseded_ = directory != release_;
  std::size_t budget = kComparedBytesPerTurn;
  for (const auto& [agent, type] : types_)
    for (auto& [path, file] : files_.at(type))
      if (!file.advance(directory / path, budget)) continue_at_ = net::now() + kComparisonPause;
}

void CodeMonitor::read(const Turn& turn) {
  if (turn.now >= continue_at_) compare();
}

std::vector<std::string> CodeMonitor::warnings() const {
  std::vector<std::string> lines;
  for (const auto& [agent, type] : types_) {
    std::vector<std::string> changed;
    for (const auto& [path, file] : files_.at(type))
      if (file.differs()) changed.push_back(path);
    if (changed.empty() && is_superseded_) changed.emplace_back("another release is installed");
    if (changed.empty()) continue;
    if (changed.size() > 1)
      changed.front() += " and " + base::counted(changed.size() - 1, "other file");
    lines.push_back(fmt::format(
        "the files of {} differ from the running code ({}); restart the box to run them", agent,
        changed.front()));
  }
  return lines;
}

}  // namespace ovid::workers
