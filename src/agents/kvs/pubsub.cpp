#include "agents/kvs/pubsub.hpp"

#include <array>
#include <map>
#include <vector>

#include <fmt/format.h>

#include "agents/kvs/rules.hpp"

namespace ovid::agents::redis {
namespace {

/// Reads what the gateways have registered.
class Registry {
 public:
  explicit Registry(Transaction& txn) : txn_(txn), gateways_(read({"smembers", kRegistryKey})) {}

  std::int64_t subscribers_of(std::string_view channel) {
    std::int64_t sum = 0;
    for (const std::string& gateway : gateways_)
      for (const std::string& count :
           read({"hmget", registry_key(gateway, Topic::Channel), channel}))
        sum += resp::parse_integer(count).value_or(0);
    return sum;
  }

  std::map<std::string, std::int64_t> all(Topic topic) {
    std::map<std::string, std::int64_t> sums;
    for (const std::string& gateway : gateways_) {
      const auto pairs = read({"hgetall", registry_key(gateway, topic)});
      for (std::size_t i = 0; i + 1 < pairs.size(); i += 2)
        sums[pairs[i]] += resp::parse_integer(pairs[i + 1]).value_or(0);
    }
    return sums;
  }

 private:
  /// The strings of an array reply; none if it has a null.
  std::vector<std::string> read(const Arguments& args) {
    const Database database = txn_.database();
    const bool resp3 = txn_.resp3();
    const std::size_t from = txn_.reply_size();
    txn_.select(kHiddenDatabase);
    txn_.set_resp3(false);
    find_command(args[0])->run(args, txn_);
    txn_.select(database);
    txn_.set_resp3(resp3);
    const std::string reply = txn_.take_reply(from);
    std::string_view rest = reply;
    Arguments elements;
    if (!resp::take_command(rest, elements)) return {};
    return {elements.begin(), elements.end()};
  }

  Transaction& txn_;
  const std::vector<std::string> gateways_;
};

void publish(const Arguments& args, Transaction& txn) {
  if (!txn.may_publish())
    return txn.fail(resp::error(fmt::format(
        "CROSSSLOT with shards, a transaction or script may PUBLISH only if its keys have the hash "
        "tag {}; it had no effect",
        kRegistryKey)));
  Registry registry(txn);
  std::int64_t receivers = registry.subscribers_of(args[1]);
  for (const auto& [pattern, count] : registry.all(Topic::Pattern))
    if (txn.matches(pattern, args[1])) receivers += count;
  txn.notify("*2\r\n" + resp::bulk(args[1]) + resp::bulk(args[2]));
  txn.reply_integer(receivers);
}

void describe_subscriptions(const Arguments& args, Transaction& txn) {
  Registry registry(txn);
  if (is_keyword(args[1], "numsub")) {
    txn.reply_array(2 * (args.size() - 2));
    for (std::size_t i = 2; i < args.size() && !txn.failed(); ++i) {
      txn.reply_value(args[i]);
      txn.reply_integer(registry.subscribers_of(args[i]));
    }
  } else if (is_keyword(args[1], "numpat") && args.size() == 2) {
    txn.reply_count(registry.all(Topic::Pattern).size());
  } else if (is_keyword(args[1], "channels") && args.size() <= 3) {
    auto channels = registry.all(Topic::Channel);
    if (args.size() == 3)
      std::erase_if(channels, [&](const auto& each) { return !txn.matches(args[2], each.first); });
    txn.reply_array(channels.size());
    for (const auto& [channel, count] : channels) txn.reply_value(channel);
  } else if (!redis::rules_of(txn.settings().level).rewords_pubsub_errors) {
    txn.reply_error(fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'",
                                args[1].substr(0, 128)));
  } else {
    txn.reply(resp::subcommand_error(args, "channels numpat numsub"));
  }
}

}  // namespace

std::string registry_key(std::string_view gateway, Topic topic) {
  return fmt::format("{}{}{}", kRegistryKey, topic == Topic::Channel ? 'c' : 'p', gateway);
}

Commands pubsub_commands() {
  static constexpr auto kRows = std::to_array<Command>({
      {"publish", 3, kNoKeys, kWrite | kMayPublish, publish},
      {"pubsub", -2, kNoKeys, kRead, describe_subscriptions},
      {"subscribe", -2, kNoKeys, kInternal, nullptr},
      {"psubscribe", -2, kNoKeys, kInternal, nullptr},
      {"unsubscribe", -1, kNoKeys, kInternal, nullptr},
      {"punsubscribe", -1, kNoKeys, kInternal, nullptr},
  });
  return kRows;
}

}  // namespace ovid::agents::redis
