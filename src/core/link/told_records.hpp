#pragma once
// What the stream is told about the records of a session, if somebody reads it.

#include <cstddef>
#include <cstdint>

#include "core/link/outbox.hpp"
#include "core/link/session.hpp"
#include "core/observe/stream.hpp"
#include "core/wire/body.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::link {

struct Direction {
  base::NodeId from;
  base::NodeId to;
};

/// Whether anybody wants to know.
inline bool are_records_read(const observe::Stream& stream) {
  return stream.wants<observe::RecordsOffered>() || stream.wants<observe::RecordsDelivered>() ||
         stream.wants<observe::RecordText>();
}

void publish_offered(observe::Stream& stream, const Direction& way, std::uint64_t first,
                     const Batch& batch);
void publish_delivered(observe::Stream& stream, base::NodeId peer, const Session& session,
                       const wire::Records& records, std::size_t known);

/// A node offers a peer this batch, whose first record has the number `first`.
inline void tell_offered(observe::Stream& stream, const Direction& way, std::uint64_t first,
                         const Batch& batch) {
  if (are_records_read(stream)) [[unlikely]]
    publish_offered(stream, way, first, batch);
}

/// The peer's next records of the session have arrived: those after the first `known`. The session
/// does not count them yet.
inline void tell_delivered(observe::Stream& stream, base::NodeId peer, const Session& session,
                           const wire::Records& records, std::size_t known) {
  if (are_records_read(stream)) [[unlikely]]
    publish_delivered(stream, peer, session, records, known);
}

}  // namespace ovid::link
