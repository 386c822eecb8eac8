#include "agents/kvs/watch_tokens.hpp"

#include <cstddef>
#include <limits>

#include "agents/kvs/redis_commands.hpp"
#include "core/base/little_endian.hpp"

namespace ovid::agents {

void WatchTokens::load(const base::Rope& pieces) {
  for (const base::Bytes& piece : pieces) {
    if (PieceHeader(piece.view()).table != kWatchTable) continue;
    KeyTable::scan_page(piece.view(), [&](auto /*position*/, auto /*key*/, const Value& record) {
      for (std::size_t at = 0; at < record.string.size(); at += kWatchEntryBytes)
        is_original_[base::get<std::uint64_t>(&record.string[at + 1])] = true;
      return true;
    });
  }
}

bool WatchTokens::execute(Client client, std::string_view message, const Execute& execute) {
  constexpr std::uint64_t kNoToken = std::numeric_limits<std::uint64_t>::max();
  std::string_view commands = message;
  Envelope envelope = take_envelope(commands);
  if (envelope.watched.empty()) {
    remember(client, envelope.database, commands, execute(message));
    return true;
  }
  bool has_all_watches = true;
  for (WatchedKey& each : envelope.watched) {
    const auto watch = latest_.extract({client, each.database, each.key});
    has_all_watches &= watch && client.number != 0 && watch.mapped().gaps == gaps_;
    if (client.number == 0) continue;
    if (watch)
      each.token = watch.mapped().token;
    else if (is_original_.contains(each.token) && !is_original_.at(each.token))
      each.token = kNoToken;  // another client has got the token of the missing WATCH
  }
  const std::string reply = execute(encode_envelope(envelope).append(commands));
  return has_all_watches || (reply != "*-1\r\n" && reply != "_\r\n");
}

void WatchTokens::remember(Client client, Database database, std::string_view command,
                           std::string_view reply) {
  resp::Arguments args;
  if (!resp::take_command(command, args) || !resp::is_keyword(args[0], "watch") ||
      resp::take_header(reply, '*') != args.size() - 1)
    return;
  for (std::size_t i = 1; i < args.size(); ++i) {
    const std::uint64_t token = resp::take_header(reply, ':').value_or(0);
    latest_[{client, database, std::string(args[i])}] = {token, gaps_};
    is_original_.emplace(token, false);
  }
}

}  // namespace ovid::agents
