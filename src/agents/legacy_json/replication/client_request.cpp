#include "agents/legacy_json/replication/client_request.hpp"

#include <fmt/format.h>

#include "core/base/numbers.hpp"
#include "core/base/words.hpp"
#include "replication/paxos/fields.hpp"

namespace ovid::paxos {

std::optional<ClientRequest> read_request(std::string_view message) {
  const auto [who, rest] = base::first_word(message);
  const auto [count, text] = base::first_word(rest);
  const auto client = base::numbers::whole<std::uint16_t>(who);
  const auto number = base::numbers::whole<std::uint64_t>(count);
  if (!client || !number) return std::nullopt;
  return ClientRequest{*client, *number, std::string(text)};
}

std::string text_of(const ClientRequest& request) {
  return fmt::format("{} {}{}{}", request.client, request.number, request.text.empty() ? "" : " ",
                     request.text);
}

Command command_of(std::string_view message) {
  return FieldWriter().string(message).take() + ' ';
}

std::vector<ClientRequest> requests_of(const Command& command) {
  std::vector<ClientRequest> requests;
  for (FieldReader from(command); from.more();)
    if (auto request = read_request(from.string())) requests.push_back(std::move(*request));
  return requests;
}

}  // namespace ovid::paxos
