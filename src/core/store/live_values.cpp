#include "core/store/live_values.hpp"

#include <algorithm>
#include <utility>

namespace ovid::store {

void LiveValues::add(const ValueHeader& header, const Value& value) {
  AgentValues& values = agents_[header.agent];
  if (values.checkpoint && value.number < values.checkpoint->number) return;
  if (header.kind == Kind::Checkpoint) {
    values.checkpoint = value;
    std::erase_if(values.appended,
                  [&value](const Value& each) { return each.number < value.number; });
  } else {
    values.appended.push_back(value);
  }
}

std::map<AgentNumber, AgentValues> LiveValues::take() {
  for (auto& [agent, values] : agents_)
    if (!std::ranges::is_sorted(values.appended, {}, &Value::number))
      std::ranges::sort(values.appended, {}, &Value::number);
  return std::exchange(agents_, {});
}

}  // namespace ovid::store
