#include "runtime/workers/supervision/gathered_reply.hpp"

#include <algorithm>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "agents/entities/json/parts.hpp"
#include "agents/entities/workflows/workflow_record.hpp"
#include "agents/entities/workflows/workflow_text.hpp"

namespace ovid::workers {

std::optional<entities::Outcome> gathered_reply(const entities::HandlerInput& input,
                                                std::uint32_t version) {
  using entities::json_parts;
  constexpr std::size_t kWarnedStateBytes = entities::kJsonBytesMax / 2;
  constexpr std::string_view kName = R"("gather")";  // find() would stop at each quotation mark.
  if (input.event.method != entities::kReplyMethod || !input.state ||
      input.state->version != version)
    return std::nullopt;
  const std::string& before = input.state->json;
  if (before.size() + input.event.arguments.size() >= kWarnedStateBytes ||
      !memmem(before.data(), before.size(), kName.data(), kName.size()))
    return std::nullopt;
  const auto members = json_parts(before, {entities::kWorkflowField, "gather"});
  const auto journal = json_parts(before, {entities::kWorkflowField, "journal"});
  const std::size_t position = entities::replied_position(input.event).value_or(journal.size());
  const auto member =
      std::ranges::find(members, std::to_string(position), &entities::JsonPart::value);
  if (members.size() < 2 || member == members.end() || position >= journal.size())
    return std::nullopt;

  const auto offset = [&](const char* at) { return static_cast<std::size_t>(at - before.data()); };
  // The position goes with the comma after it, or if it is the last one with that before it.
  const bool is_last = member + 1 == members.end();
  const std::size_t from = offset(is_last ? (member - 1)->value.end() : member->value.begin());
  const std::size_t to = offset(is_last ? member->value.end() : (member + 1)->value.begin());
  const std::size_t brace = offset(journal[position].value.end()) - 1;
  std::string state = before;
  state.erase(from, to - from);
  state.insert(brace > from ? brace - (to - from) : brace,
               R"(,"outcome":)" + std::string(json_parts(input.event.arguments).front().value));
  return entities::Outcome{.text = "null", .state = std::move(state)};
}

}  // namespace ovid::workers
