#include "labs/three_phase_commit/termination.hpp"

namespace ovid::three_phase_commit {
namespace {

const Transaction* left_after(const Reports& reports, std::uint64_t decided) {
  const Transaction* left = nullptr;
  for (const auto& [process, report] : reports) {
    if (!report.pending || report.pending->transaction.id.number != decided + 1) continue;
    const Transaction& found = report.pending->transaction;
    if (!left || left->id < found.id) left = &found;
  }
  return left;
}

Processes common(const Processes& left, const Processes& right) {
  Processes both;
  for (const base::NodeId each : left)
    if (right.contains(each)) both.insert(each);
  return both;
}

}  // namespace

Processes outlived(const Reports& reports) {
  Processes members;
  Group last;
  for (const auto& [process, report] : reports) {
    if (report.standing == Standing::Member) members.insert(process);
    if (report.standing != Standing::Recovered) continue;
    if (last.number < report.group.number)
      last = report.group;
    else if (last.number == report.group.number)
      last.live = common(last.live, report.group.live);
  }
  return members.empty() ? last.live : members;
}

Termination terminate(const Reports& reports, std::uint64_t decided) {
  const Transaction* const left = left_after(reports, decided);
  if (!left) return {};
  Termination result{Step::Abort, *left};
  const Processes witnesses = outlived(reports);
  bool committable = false;
  for (const base::NodeId participant : left->participants) {
    const auto found = reports.find(participant);
    if (found == reports.end() || !witnesses.contains(participant)) continue;
    const auto& pending = found->second.pending;
    if (!pending || pending->transaction.id != left->id || pending->phase == Phase::Started)
      return result;
    if (pending->phase == Phase::Committable)
      committable = true;
    else
      result.uncertain.insert(participant);
  }
  if (committable) result.step = result.uncertain.empty() ? Step::Commit : Step::Precommit;
  return result;
}

}  // namespace ovid::three_phase_commit
