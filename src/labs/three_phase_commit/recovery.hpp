#pragma once
// What those who are up know together, after crashes of some or all processes.

#include "labs/three_phase_commit/termination.hpp"

namespace ovid::three_phase_commit {

/// Whether nobody who is down can have decided more than all these: if one of them has stayed with
/// its group, or if the last process to fail is back (termination.hpp, outlived()).
bool know_all(const Reports& reports);

/// Who has the last decision. Precondition: there is a report.
base::NodeId newest_of(const Reports& reports);

}  // namespace ovid::three_phase_commit
