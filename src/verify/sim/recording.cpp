#include "verify/sim/recording.hpp"

namespace ovid::sim {
namespace {

observe::WallTime wall(base::Time now) {
  return observe::WallTime(now.time_since_epoch());
}

}  // namespace

void Recording::happened(base::NodeId node, int life, base::Time local, base::Time now,
                         const observe::Event& event) {
  auto found = processes_.find(node);
  if (found != processes_.end() && found->second.life != life) {
    found->second.writer.finish();
    processes_.erase(found);
    found = processes_.end();
  }
  if (found == processes_.end())
    found = processes_.emplace(node, Process{life, {node, nodes_, output_}}).first;
  Process& process = found->second;
  process.writer.write({++process.counts[event.index()], local, wall(now)}, event);
}

void Recording::lives(base::NodeId node) {
  if (const auto found = processes_.find(node); found != processes_.end())
    found->second.writer.close();
}

void Recording::broken(base::Time now, std::string_view why) {
  record::Writer writer(record::kNobody, nodes_, output_);
  writer.write_broken(wall(now), why);
  writer.finish();
}

void Recording::finish() {
  for (auto& [node, process] : processes_) process.writer.finish();
  processes_.clear();
  agents_.finish();
}

}  // namespace ovid::sim
