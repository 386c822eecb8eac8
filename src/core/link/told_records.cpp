#include "core/link/told_records.hpp"

#include <string>
#include <variant>

namespace ovid::link {
namespace {

using observe::RecordText;

std::string beginning(const wire::Record& record) {
  return std::string(record.contents.substr(0, RecordText::kBytesMax));
}

}  // namespace

void publish_offered(observe::Stream& stream, const Direction& way, std::uint64_t first,
                     const Batch& batch) {
  stream.tell(observe::RecordsOffered{way.to, first, batch.count});
  if (!stream.wants<RecordText>()) return;
  wire::BodyReader reader;
  const auto content = reader.read(batch.body.view(), batch.count, way.from);
  for (const wire::Record& each : *std::get<const wire::Records*>(content))
    stream.tell(RecordText{way.to, first++, false, beginning(each)});
}

void publish_delivered(observe::Stream& stream, base::NodeId peer, const Session& session,
                       const wire::Records& records, std::size_t known) {
  if (known >= records.size()) return;
  std::uint64_t number = session.received() + 1;
  if (stream.wants<observe::RecordsDelivered>()) {
    observe::RecordsDelivered event{peer, number, records.size() - known, session.messages()};
    for (std::size_t i = known; i < records.size(); ++i)
      if (!records[i].goes_on) ++event.messages;
    stream.tell(event);
  }
  if (!stream.wants<RecordText>()) return;
  for (std::size_t i = known; i < records.size(); ++i)
    stream.tell(RecordText{peer, number++, true, beginning(records[i])});
}

}  // namespace ovid::link
