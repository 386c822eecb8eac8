#include "agents/legacy_json/replication/snapshot_message.hpp"

#include <algorithm>
#include <array>

#include "replication/paxos/fields.hpp"

namespace ovid::paxos {
namespace {

constexpr std::string_view kSnapshotPrefix = "snapshot ";
constexpr std::array<std::string_view, 5> kSnapshotKinds{"offer", "fetch", "piece", "received",
                                                         "installed"};

}  // namespace

std::string text_of(const SnapshotMessage& message) {
  FieldWriter to;
  to.word(std::string(kSnapshotPrefix)
              .append(kSnapshotKinds.at(static_cast<std::size_t>(message.kind))));
  to.number(message.donor.value).number(message.receiver.value).number(message.id);
  to.number(message.slot).number(message.version).number(message.offset).number(message.size);
  return to.string(message.data).take();
}

std::optional<SnapshotMessage> read_snapshot_message(std::string_view text) {
  if (!text.starts_with(kSnapshotPrefix)) return std::nullopt;
  FieldReader from(text.substr(kSnapshotPrefix.size()));
  const auto kind = std::ranges::find(kSnapshotKinds, from.word()) - kSnapshotKinds.begin();
  const SnapshotMessage message{.kind = static_cast<SnapshotMessage::Kind>(kind),
                                .donor = from.member(),
                                .receiver = from.member(),
                                .id = from.number(),
                                .slot = from.number(),
                                .version = from.number(),
                                .offset = from.number(),
                                .size = from.number(),
                                .data = from.string()};
  if (kind == std::ssize(kSnapshotKinds) || !from.complete()) return std::nullopt;
  return message;
}

}  // namespace ovid::paxos
