#pragma once
// Events as JSON, for the log, the feed and whoever shows events to programs. Incarnations and
// epochs are 16 hexadecimal digits, durations are in milliseconds, what is not known is left out.

#include <cstddef>
#include <limits>
#include <string>

#include "core/observe/event.hpp"
#include "core/observe/names.hpp"
#include "core/observe/stamp.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::feed {

/// Appends the fields of an event to an object that has members already:
/// `,"peer":5,"in_session":true`. Texts that are longer than `text_max` bytes are shortened; bytes
/// that are not UTF-8 become U+FFFD.
void append_members(std::string& to, const observe::Event& event,
                    std::size_t text_max = std::numeric_limits<std::size_t>::max());

/// `,"box":"a","peer_box":"b"`, as far as the node and the peer of the event have names.
std::string name_members(base::NodeId node, const observe::Event& event,
                         const observe::Names& names);

/// Appends one object in one line, without its end:
/// `{"node":0,"kind":"connection_lost","seq":1,...}`, as docs/reference/log.md describes it.
void append_object(std::string& to, base::NodeId node, const observe::Stamp& stamp,
                   const observe::Event& event,
                   std::size_t text_max = std::numeric_limits<std::size_t>::max(),
                   const observe::Names& names = {});

}  // namespace ovid::feed
