#pragma once
// What a store contains, as values that refer to the bytes of its files.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/store/codec.hpp"
#include "core/store/identity.hpp"
#include "core/store/segments.hpp"

namespace ovid::store {

/// One file of a store's folder.
struct File {
  std::string name;
  std::string_view bytes;  ///< the driver's, for example a mapping
};

struct Value {
  std::uint64_t number = 0;  ///< counts the values of all agents; an agent's ascend, with gaps
  std::size_t file = 0;      ///< place in the list of files that was read
  std::string_view bytes;    ///< view into this file's bytes, which tells the offset
};

/// One agent's values that are not obsolete.
struct AgentValues {
  std::optional<Value> checkpoint;
  std::vector<Value> appended;  ///< after the checkpoint, in order

  std::size_t count() const { return appended.size() + (checkpoint ? 1 : 0); }
  std::size_t bytes() const;
  /// The bytes alone.
  std::optional<std::string_view> checkpoint_bytes() const;
  std::vector<std::string_view> appended_bytes() const;
};

/// The end of the last segment that was dropped, because its transaction is not complete.
struct Torn {
  std::string file;
  std::uint64_t offset = 0;
};

/// All that a store's files say. Valid as long as their bytes.
struct Contents {
  Identity identity;
  std::map<AgentNumber, AgentValues> agents{};  ///< those that have any value
  std::optional<Torn> torn{};
  Segments segments{};
  // Where the log goes on.
  Place last{};                   ///< the last value
  std::uint64_t last_number = 0;  ///< the largest number
  std::uint64_t last_salt = 0;
  std::uint64_t last_file_bytes = 0;  ///< size of the last segment's file after open()'s plan

  /// Nothing for an agent that has no value.
  const AgentValues& values_of(AgentNumber agent) const;
};

}  // namespace ovid::store
