#include "verify/explore/state_set.hpp"

#include <algorithm>
#include <cstring>
#include <functional>

#include "core/base/prefetch.hpp"

namespace ovid::explore {
namespace {

constexpr int kChunkBits = 20;
constexpr std::uint64_t kChunkBytes = std::uint64_t{1} << kChunkBits;
constexpr std::uint64_t kPositionMask = (std::uint64_t{1} << 40) - 1;
constexpr std::size_t kHeaderBytes = sizeof(StateSet::Position) + sizeof(std::uint32_t);
constexpr std::size_t kWordBytesMax = 5;  ///< the longest varint of 32 bits
/// This stands for the position of a caller that can make no further call. It takes one byte.
constexpr std::uint32_t kLastPosition = 127;
constexpr int kLeadingBounds = 3;  ///< A state begins with its calls, timers and jumps.

void put(char*& to, std::uint64_t number) {
  for (; number >= 0x80; number >>= 7) *to++ = static_cast<char>(number | 0x80);
  *to++ = static_cast<char>(number);
}

template <typename Number>
void get(const char*& from, Number& number) {
  std::uint64_t value = 0;
  for (int shift = 0;; shift += 7) {
    const auto byte = static_cast<unsigned char>(*from++);
    value |= std::uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80) break;
  }
  number = static_cast<Number>(value);
}

}  // namespace

std::size_t encode(const State& state, std::string& buffer, std::size_t begin) {
  const std::size_t numbers = 16 + state.parts.size() + 2 * state.agents.size() +
                              3 * state.callers.size() + state.messages.size();
  if (const std::size_t end = begin + state.links.size() + kWordBytesMax * numbers;
      buffer.size() < end)
    buffer.resize(end);
  char* to = buffer.data() + begin;
  const bool all_up = state.all_links_up();
  const Bounds& left = state.left;
  for (const std::uint32_t each :
       {left.calls, left.timers, left.jumps, left.restarts, left.disconnects, left.crashes})
    put(to, each + 1U);  // kUnbounded becomes 0
  put(to, 8 * state.crashed.size() + (state.is_old ? 4 : 0) + (all_up ? 2 : 0) + state.started);
  for (const Index each : state.crashed) put(to, each);
  put(to, static_cast<std::uint64_t>(state.now.count()));
  put(to, state.checks);
  put(to, state.memory);
  for (const std::uint32_t each : state.agents) put(to, each);
  put(to, state.parts.size());
  for (const std::uint32_t each : state.parts) put(to, each);
  if (!all_up)
    for (const Link each : state.links) *to++ = static_cast<char>(each);
  // Without further calls, it only matters whether a workload has begun: settling continues it.
  const bool has_begun = std::ranges::any_of(state.callers, &State::Caller::calls);
  for (const State::Caller& each : state.callers) {
    const std::uint64_t position = std::uint64_t{each.progress} << 32 | each.calls;
    put(to, left.calls > 0 ? position : has_begun ? kLastPosition : 0);
    put(to, left.calls > 0 ? each.port : 0);
  }
  for (const MessageId each : state.messages) put(to, each);
  return static_cast<std::size_t>(to - buffer.data());
}

void decode(std::string_view bytes, State& state) {
  const char* from = bytes.data();
  Bounds& left = state.left;
  for (std::uint32_t* each :
       {&left.calls, &left.timers, &left.jumps, &left.restarts, &left.disconnects, &left.crashes}) {
    get(from, *each);
    --*each;
  }
  unsigned flags = 0;
  get(from, flags);
  state.started = (flags & 1) != 0;
  state.is_old = (flags & 4) != 0;
  state.crashed.resize(flags >> 3);
  for (Index& each : state.crashed) get(from, each);
  get(from, state.now);
  get(from, state.checks);
  get(from, state.memory);
  for (std::uint32_t& each : state.agents) get(from, each);
  std::size_t parts = 0;
  get(from, parts);
  state.parts.resize(parts);
  for (std::uint32_t& each : state.parts) get(from, each);
  if ((flags & 2) != 0)
    std::ranges::fill(state.links, Link::Up);
  else
    for (Link& each : state.links) each = static_cast<Link>(*from++);
  for (State::Caller& each : state.callers) {
    std::uint64_t position = 0;
    get(from, position);
    each.calls = static_cast<std::uint32_t>(position);
    each.progress = static_cast<std::uint32_t>(position >> 32);
    get(from, each.port);
  }
  state.messages.clear();
  while (from < bytes.data() + bytes.size()) get(from, state.messages.emplace_back());
}

std::uint64_t StateSet::hash(std::string_view state) const {
  const char* from = state.data();
  std::uint32_t skipped = 0;
  for (int i = 0; i < subsumed_bounds_; ++i) get(from, skipped);
  const std::uint64_t hash = std::hash<std::string_view>()({from, state.data() + state.size()});
  base::prefetch(&slots_[hash & (slots_.size() - 1)]);
  return hash;
}

inline bool StateSet::stands_for(std::string_view stored, std::string_view state) const {
  const char* one = stored.data();
  const char* other = state.data();
  for (int i = 0; i < subsumed_bounds_; ++i) {
    std::uint32_t left = 0;
    std::uint32_t needed = 0;
    get(one, left);
    get(other, needed);
    if (left - 1 < needed - 1) return false;
  }
  return std::string_view(one, stored.data() + stored.size()) ==
         std::string_view(other, state.data() + state.size());
}

void StateSet::subsume_smaller_bounds(bool on) {
  subsumed_bounds_ = on ? kLeadingBounds : 0;
  if (size_ > 0) rehash(slots_.size());
}

inline StateSet::Slot StateSet::probe(std::string_view state, std::uint64_t hash) const {
  const std::uint64_t mask = slots_.size() - 1;
  Slot slot = hash & mask;
  for (; slots_[slot] != 0; slot = (slot + 1) & mask)
    if ((slots_[slot] ^ hash) <= kPositionMask && stands_for(at(position_in(slot)), state)) break;
  return slot;
}

std::optional<StateSet::Slot> StateSet::find(std::string_view state) const {
  const Slot slot = probe(state, hash(state));
  return slots_[slot] != 0 ? std::optional(slot) : std::nullopt;
}

StateSet::Position StateSet::position_in(Slot slot) const {
  return (slots_[slot] & kPositionMask) - 1;
}

std::optional<StateSet::Position> StateSet::insert(std::string_view state, std::uint64_t hash,
                                                   Position parent) {
  if (size_ > slots_.size() / 3 * 2) rehash(slots_.size() * 2);
  const Slot slot = probe(state, hash);
  if (slots_[slot] != 0) return position_in(slot);
  if (chunks_.empty() || chunks_.back().size() + kHeaderBytes + state.size() > kChunkBytes)
    chunks_.emplace_back().reserve(kChunkBytes);
  std::string& chunk = chunks_.back();
  last_ = (chunks_.size() - 1) << kChunkBits | chunk.size();
  const auto bytes = static_cast<std::uint32_t>(state.size());
  char header[kHeaderBytes];
  std::memcpy(header, &parent, sizeof parent);
  std::memcpy(header + sizeof parent, &bytes, sizeof bytes);
  chunk.append(header, sizeof header).append(state);
  slots_[slot] = (hash & ~kPositionMask) | (last_ + 1);
  ++size_;
  return std::nullopt;
}

std::size_t StateSet::growth_bytes() const {
  return size_ + 10'000 > slots_.size() / 3 * 2 ? slots_.size() * sizeof(std::uint64_t) : 0;
}

void StateSet::rehash(std::size_t count) {
  slots_ = std::vector<std::uint64_t>();  // Freeing the old table first lowers the peak.
  slots_.resize(count);
  for (Position position = 0;; position = next(position)) {
    const std::uint64_t bits = hash(at(position));
    std::uint64_t slot = bits & (count - 1);
    while (slots_[slot] != 0) slot = (slot + 1) & (count - 1);
    slots_[slot] = (bits & ~kPositionMask) | (position + 1);
    if (position == last_) return;
  }
}

const char* StateSet::address(Position position) const {
  return chunks_[position >> kChunkBits].data() + (position & (kChunkBytes - 1));
}

std::string_view StateSet::at(Position position) const {
  const char* const record = address(position);
  std::uint32_t bytes = 0;
  std::memcpy(&bytes, record + sizeof(Position), sizeof bytes);
  return {record + kHeaderBytes, bytes};
}

StateSet::Position StateSet::parent(Position position) const {
  Position found = 0;
  std::memcpy(&found, address(position), sizeof found);
  return found;
}

StateSet::Position StateSet::next(Position position) const {
  const std::uint64_t chunk = position >> kChunkBits;
  const std::uint64_t bytes = kHeaderBytes + at(position).size();
  return (position & (kChunkBytes - 1)) + bytes < chunks_[chunk].size() ? position + bytes
                                                                        : (chunk + 1) << kChunkBits;
}

}  // namespace ovid::explore
