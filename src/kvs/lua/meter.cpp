#include "kvs/lua/meter.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

namespace ovid::lua {
namespace {

constexpr int kHookInterval = 100;
constexpr std::size_t kInstructionWork = 8;
constexpr std::size_t kAllocationWork = 50;
constexpr std::size_t kLargeBlock = 1024;
// A string of Lua 5.1 begins with a pointer and a byte for its type; its header ends with its
// length.
constexpr std::size_t kTypeOffset = 8;
constexpr std::size_t kStringHeader = 24;
static_assert(sizeof(void*) == 8 && LUA_VERSION_NUM == 501);

}  // namespace

Meter& Meter::of(lua_State* state) {
  void* meter = nullptr;
  lua_getallocf(state, &meter);
  return *static_cast<Meter*>(meter);
}

void* Meter::allocate(void* meter, void* block, std::size_t old_size, std::size_t size) {
  Meter& self = *static_cast<Meter*>(meter);
  self.inspect_last_block();
  if (size > 0) self.pending_ += kAllocationWork + std::min(size, Arena::kBytes) / 4;
  if (!self.deferred_) self.charge(0);
  auto* result = static_cast<char*>(self.arena_->resize(block, old_size, size));
  if (result == nullptr && size > 0) throw Abort{kOutOfMemory};
  self.largest_block_ = std::max(self.largest_block_, size);
  if (block == nullptr && size >= kLargeBlock) {
    std::memset(result, 0, kStringHeader);
    self.last_block_ = {result, size};
  }
  return result;
}

// One instruction can copy or compare a whole string without allocating, so instructions cost more
// once a long string exists.
void Meter::inspect_last_block() {
  const std::string_view block = std::exchange(last_block_, {});
  if (block.size() <= longest_string_ || block[kTypeOffset] != LUA_TSTRING) return;
  std::size_t length = 0;
  std::memcpy(&length, block.data() + kStringHeader - sizeof length, sizeof length);
  if (length == block.size() - kStringHeader - 1) longest_string_ = block.size();
}

void Meter::count_instructions(lua_State* state) {
  const auto hook = [](lua_State* thread, lua_Debug*) {
    Meter& self = of(thread);
    self.inspect_last_block();
    self.charge(kHookInterval * (kInstructionWork + self.longest_string_ / 256));
  };
  lua_sethook(state, hook, LUA_MASKCOUNT, kHookInterval);
}

void Meter::flush() {
  const std::size_t work = std::exchange(pending_, 0);
  if (host_ != nullptr && !host_->charge(work)) throw Abort{};
}

std::uint64_t Meter::random() {
  if (!random_) seed(host_->random());
  // A linear congruential generator with Knuth's constants; callers use the high bits.
  return *random_ = *random_ * 6364136223846793005U + 1442695040888963407U;
}

}  // namespace ovid::lua
