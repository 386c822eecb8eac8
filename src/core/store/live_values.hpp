#pragma once
// Which of a log's values are not obsolete, found by reading the whole log once.

#include <map>

#include "core/store/codec.hpp"
#include "core/store/contents.hpp"

namespace ovid::store {

/// Takes the values in the order of the log. Values that were moved to a later segment (Log::move)
/// come behind those that were appended after them; their numbers tell.
class LiveValues {
 public:
  void add(const ValueHeader& header, const Value& value);
  /// In the order in which they were appended.
  std::map<AgentNumber, AgentValues> take();

 private:
  std::map<AgentNumber, AgentValues> agents_;
};

}  // namespace ovid::store
