#include "labs/three_phase_commit/recovery.hpp"

#include <algorithm>

namespace ovid::three_phase_commit {

bool know_all(const Reports& reports) {
  const Processes last = outlived(reports);
  return std::all_of(last.begin(), last.end(),
                     [&](base::NodeId each) { return reports.contains(each); });
}

base::NodeId newest_of(const Reports& reports) {
  return std::max_element(reports.begin(), reports.end(),
                          [](const auto& left, const auto& right) {
                            return left.second.last.id < right.second.last.id;
                          })
      ->first;
}

}  // namespace ovid::three_phase_commit
