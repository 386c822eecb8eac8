#pragma once
// How a command tells `ovid grid --watch` that stored data is the cause of its failure.

#include "core/base/cannot_start.hpp"

namespace ovid::app {

/// The stored data does not fit the code or the service file, so trying again cannot help.
class DataMismatch : public base::CannotStart {
 public:
  using base::CannotStart::CannotStart;
};

/// If this variable is set, a DataMismatch ends an operator's command with the status below, which
/// is EX_DATAERR. Users' scripts rely on the usual status.
inline constexpr const char* kDataMismatchVariable = "OVID_REPORT_DATA_MISMATCH";
inline constexpr int kDataMismatchStatus = 65;

}  // namespace ovid::app
