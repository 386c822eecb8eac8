// Prints what a service stores and sends, one fact a line, for formats_test.py. Records are found
// by following the members of a few roots, in the way that the codec does.
#include <array>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <type_traits>
#include <typeinfo>
#include <utility>
#include <vector>

#include <cxxabi.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/entities/observation.hpp"
#include "agents/entities/requests.hpp"
#include "agents/kvs/command.hpp"
#include "agents/kvs/key_value_store.hpp"
#include "agents/kvs/redis_commands.hpp"
#include "agents/kvs/script.hpp"
#include "app/commands/operate/backup_file.hpp"
#include "core/base/text_hash.hpp"
#include "core/store/codec.hpp"
#include "core/wire/envelope.hpp"
#include "ovid/agent/effect.hpp"
#include "replication/cluster/box/box_store.hpp"
#include "replication/cluster/replica/applier.hpp"
#include "replication/cluster/replica/slot_move.hpp"
#include "replication/paxos/message.hpp"
#include "runtime/operator/image_chunks.hpp"
#include "runtime/operator/requests.hpp"

namespace ovid::test {
namespace {

using cluster::codec::kIs;

template <typename T>
std::string name_of() {
  const std::unique_ptr<char, decltype(&std::free)> name(
      abi::__cxa_demangle(typeid(T).name(), nullptr, nullptr, nullptr), &std::free);
  return std::string(name.get()).substr(std::string_view("ovid::").size());
}

/// Empty if no enumerator has the value: the compiler then shows a cast.
template <auto kValue>
std::string enumerator_name() {
  std::string_view text = __PRETTY_FUNCTION__;
  text = text.substr(text.find("kValue = "));
  text = text.substr(0, text.find_first_of(";]"));
  return std::string(text.find('(') == text.npos ? text.substr(text.rfind(':') + 1) : "");
}

class Schema {
 public:
  /// Prints the definitions that the type depends on. `place` names it if it is a variant.
  template <typename Qualified>
  std::string describe(const std::string& place) {
    using T = std::remove_cvref_t<Qualified>;
    if constexpr (std::is_same_v<T, bool>) {
      return "bool";
    } else if constexpr (std::is_integral_v<T>) {
      return fmt::format("{}int{}", std::is_signed_v<T> ? "" : "u", 8 * sizeof(T));
    } else if constexpr (std::is_enum_v<T>) {
      if (is_new<T>()) enumerators<T>(std::make_index_sequence<32>());
      return name_of<T>();
    } else if constexpr (kIs<T, std::chrono::duration>) {
      return fmt::format("duration in {}/{} s", T::period::num, T::period::den);
    } else if constexpr (std::is_convertible_v<T, std::string_view>) {
      return "string";
    } else if constexpr (std::is_same_v<T, config::Attributes>) {
      return describe<decltype(std::declval<T>().all())>("attribute");
    } else if constexpr (kIs<T, std::optional>) {
      return "optional " + describe<typename T::value_type>(place);
    } else if constexpr (kIs<T, std::variant>) {
      alternatives<T>(place, std::make_index_sequence<std::variant_size_v<T>>());
      return "one of " + place;
    } else if constexpr (requires(T value) { value.begin(); }) {
      return "list of " + describe<typename T::value_type>(place);
    } else if constexpr (requires(T value) { T::fields(value); }) {
      if (is_new<T>()) record<T>();
      return name_of<T>();
    } else {
      using Members = decltype(cluster::codec::members(std::declval<T&>()));
      return fmt::format("({})", fmt::join(each(place, static_cast<Members*>(nullptr)), ", "));
    }
  }

  template <typename... Types>
  std::vector<std::string> each([[maybe_unused]] const std::string& place,
                                std::tuple<Types...>* /*types*/ = nullptr) {
    return {describe<Types>(place)...};
  }

 private:
  template <typename T>
  bool is_new() {
    return seen_.insert(name_of<T>()).second;
  }

  template <typename T>
  void record() {
    const std::string name = name_of<T>();
    const auto print = [&]<typename Members>(const char* list, Members* members) {
      std::size_t index = 0;
      for (const std::string& type : each(name, members))
        fmt::print("{} {} {}: {}\n", name, list, index++, type);
    };
    print("fields", static_cast<decltype(T::fields(std::declval<T&>()))*>(nullptr));
    print("added",
          static_cast<decltype(cluster::codec::added_members(std::declval<T&>()))*>(nullptr));
    // For g++, a structure named Reply has itself as a member.
    if constexpr (requires { requires !std::is_same_v<T, typename T::Reply>; })
      fmt::print("{} reply: {}\n", name, describe<decltype(app::rpc::Response<T>::reply)>(name));
  }

  template <typename T, std::size_t... kValues>
  void enumerators(std::index_sequence<kValues...> /*values*/) {
    std::size_t value = 0;
    for (const std::string& name : {enumerator_name<static_cast<T>(kValues)>()...}) {
      if (!name.empty()) fmt::print("{} {}: {}\n", name_of<T>(), value, name);
      ++value;
    }
  }

  template <typename T, std::size_t... kIndices>
  void alternatives(const std::string& place, std::index_sequence<kIndices...> /*indices*/) {
    (fmt::print("{} alternative {}: {}\n", place,
                cluster::codec::tag_of<std::variant_alternative_t<kIndices, T>>(kIndices),
                describe<std::variant_alternative_t<kIndices, T>>(place)),
     ...);
  }

  std::set<std::string> seen_;
};

void print_records() {
  Schema schema;
  schema.describe<cluster::Message>("message");
  schema.describe<cluster::Entry>("entry");
  schema.each<cluster::BoxIdentity, cluster::Manifest, cluster::ChunkLabel, cluster::SnapshotHeader,
              cluster::Part, cluster::Step, cluster::MoveHeader, app::rpc::Request, app::ImageChunk,
              app::BackupHeader>("root");
  schema.describe<entities::Request>("request to an application");
  schema.describe<entities::Outgoing>("outgoing");
  schema.describe<base::LogFields>("fields of a note");
  schema.describe<entities::Tombstone>("tombstone");
  schema.each<entities::Space, entities::PartitionHeader, entities::StoredState,
              entities::StoredTimer, entities::TaskProgress, entities::Parked,
              entities::RecordedReply, entities::ReplyGeneration, entities::Page,
              entities::Observation, entities::StoredEntry, entities::Timeline,
              entities::HistoryRank, entities::ProvisionalDeadlines>("application");
}

/// The layers below the records, which have encodings of their own.
void print_encodings() {
  using namespace paxos;
  fmt::print("version of envelopes: {}\nversion of stores: {}\n", wire::kVersion, store::kVersion);
  fmt::print("streams: identity {}, layout {}, {} for each replica from {}\n",
             cluster::kIdentityStream, cluster::kLayoutStream, cluster::ReplicaStore::kStreams,
             cluster::kFirstReplicaStream);
  fmt::print("codec: {}\n", cluster::tagged(cluster::Notices{1, 2, 3, {"a b", ""}}));
  fmt::print("prefixes of causes: '{}', '{}', '{}'\n", cluster::kHeldBack, cluster::kCannotStart,
             cluster::kSwitching);
  const Ballot low{1, {2}};
  const Ballot high{3, {4}};
  for (const Message& message :
       std::vector<Message>{P1a{low, 5}, P1b{low, high, 5, {{low, 6, "c"}}}, P2a{{low, 5, "c"}},
                            P2b{low, high, 5}, Decision{5, "c"}})
    fmt::print("paxos: {}\n", encode({{7}, message}));
}

/// A store with a key of each type, and a clock that stands still.
class SampleStore final : public agents::KeyValueStore, private agent::AsValues {
 public:
  static constexpr std::array kKeys{"none", "text", "timed", "list", "hash", "set", "zset", "1"};

  explicit SampleStore(agent::Level level) : KeyValueStore(Service()), sample_level_(level) {
    if (level >= agent::kPackedLevel) set_level(level);
    step(agent::Start{{}, 1, agent::Recovered{}, {7}}, *this);
    for (const resp::Arguments& words :
         std::vector<resp::Arguments>{{"set", "text", "12"},
                                      {"set", "timed", "x", "ex", "90"},
                                      {"set", "until", "x", "exat", "2000000"},
                                      {"move", "until", "3"},
                                      {"rpush", "list", "1", "b", "c"},
                                      {"hset", "hash", "1", "2", "c", "d"},
                                      {"sadd", "set", "1", "b"},
                                      {"zadd", "zset", "1", "a", "2.5", "1"},
                                      {"watch", "text"}})
      call(words);
  }

  /// An error is cut to its code, because its wording may change.
  std::string call(const resp::Arguments& words) {
    agents::Transaction transaction(keyspace_,
                                    {.capacity = capacity_, .level = sample_level_, .clock = this});
    const std::string text = agents::execute_redis(resp::command(words), transaction);
    work += transaction.work_done();
    return text.starts_with('-') ? text.substr(0, text.find(' ')) : text;
  }

  std::string contents_of(std::string_view key) {
    const std::string type = call({"type", key});
    if (sample_level_ == agent::kFirstLevel) return call({"get", key});
    return type + call({"pttl", key}) +
           call(type == "+list\r\n"   ? resp::Arguments{"lrange", key, "0", "-1"}
                : type == "+zset\r\n" ? resp::Arguments{"zrange", key, "0", "-1", "withscores"}
                : type == "+hash\r\n" ? resp::Arguments{"hgetall", key}
                : type == "+set\r\n"  ? resp::Arguments{"smembers", key}
                                      : resp::Arguments{"get", key});
  }

  std::int64_t work = 0;  ///< of all calls; it decides where an entry of the log ends

 private:
  void done(agent::Effect /*effect*/) override {}
  agent::StepTime step_time() override {
    return {std::chrono::seconds(1'000'000), std::chrono::seconds(50)};
  }

  const agent::Level sample_level_;
};

/// The replies, effects and work of a command with the fewest arguments, on a key of each type.
std::uint64_t behavior_of(const agents::redis::Command& command, agent::Level level) {
  SampleStore sample(level);
  std::string seen;
  for (const char* key : SampleStore::kKeys) {
    resp::Arguments words{command.name, key};
    words.resize(static_cast<std::size_t>(std::abs(command.arity)), "1");
    seen += sample.call(words);
    seen += sample.contents_of(key);
    seen += std::to_string(sample.state_bytes());
  }
  return base::fnv1a(seen + std::to_string(sample.work));
}

constexpr std::string_view kSampleScript = R"(
  local all = redis.call('lrange', KEYS[2], 0, -1)
  for i = 1, 100 do all[#all + 1] = string.format('%d', redis.call('incr', KEYS[1])) end
  redis.pcall('incr', KEYS[2])
  table.sort(all)
  return {cjson.encode(all), string.find(table.concat(all), '1%d+'), math.random(1000)})";

/// A script that calls one of these is undone, whereas an unknown command only ends it.
void print_omitted_commands() {
  const std::string tables = agents::redis::manual_tables();
  std::istringstream rows(tables);
  for (std::string text, name; std::getline(rows, text, '`') && std::getline(rows, name, '`');)
    if (agents::redis::omitted_feature(name)) fmt::print("omitted command: {}\n", name);
}

void print_store() {
  print_omitted_commands();
  for (agent::Level level = agent::kFirstLevel; level <= cluster::kLevels.max; ++level) {
    std::uint64_t pages = 0;
    for (const base::Bytes& piece : SampleStore(level).snapshot())
      pages = base::fnv1a(std::to_string(pages).append(piece.view()));
    fmt::print("store pages at level {}: {:016x}\n", level, pages);
    if (agents::script_obstacle()) continue;
    SampleStore sample(level);
    const std::string reply = sample.call({"eval", kSampleScript, "2", "text", "list"});
    fmt::print("script at level {}: {:016x}, work {}\n", level, base::fnv1a(reply), sample.work);
  }
  for (const agents::redis::Family& family : agents::redis::families())
    for (const agents::redis::Command& command : family.commands) {
      if (!command.run) continue;  // the gateway answers it
      const agents::redis::KeySpec& keys = command.keys;
      const int flags = command.flags & ~agents::redis::kLookup;  // No logged result depends on it.
      fmt::print("command {}: arity {}, keys {} {} {} {} {}, flags {}, since {}\n", command.name,
                 command.arity, keys.first, keys.last, keys.step, keys.count_at,
                 static_cast<int>(keys.reach), flags, command.since);
      if (agents::script_obstacle() && command.name.starts_with("eval")) continue;
      for (agent::Level level = agent::kFirstLevel; level <= cluster::kLevels.max; ++level)
        fmt::print("command {} at level {}: {:016x}\n", command.name, level,
                   behavior_of(command, level));
    }
}

}  // namespace
}  // namespace ovid::test

int main() {
  fmt::print("level {}\n", ovid::cluster::kLevels.max);
  ovid::test::print_records();
  ovid::test::print_encodings();
  ovid::test::print_store();
}
