#include "agents/kvs/lua/meter.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "agents/kvs/lua/internals.hpp"
#include "agents/kvs/lua/portable_math.hpp"

namespace ovid::lua {
namespace {

constexpr int kHookInterval = 100;
/// A prime, so that the samples visit every instruction of almost any loop.
constexpr int kSamplingInterval = 101;
constexpr std::size_t kInstructionWork = 8;
constexpr std::size_t kPowerWork = 24;
constexpr std::size_t kAllocationWork = 50;
constexpr std::size_t kCallEventWork = 16;
constexpr std::size_t kPassedValueWork = 2;
/// Lua hashes only a sample of a string that has more than 31 bytes, so similar ones collide.
constexpr std::size_t kSampledStringBytes = kStringHeaderBytes + 32;
constexpr std::size_t kNumeralBytesMin = 32;
constexpr std::size_t kBucketLengthMax = std::size_t{1} << 20;

}  // namespace

Meter& Meter::of(lua_State* state) {
  void* meter = nullptr;
  lua_getallocf(state, &meter);
  return *static_cast<Meter*>(meter);
}

void* Meter::allocate(void* meter, void* block, std::size_t old_size, std::size_t size) {
  Meter& self = *static_cast<Meter*>(meter);
  self.inspect_last_block();
  if (block == self.running_) self.running_ = nullptr;
  if (size > 0) self.pending_ += kAllocationWork + std::min(size, Arena::kBytes) / 4;
  if (block == nullptr && self.running_ != nullptr)
    self.pending_ += rehashed_slots(self.running_, size) / 2;
  if (!self.deferred_) self.charge(0);
  auto* result = static_cast<char*>(self.arena_->resize(block, old_size, size));
  if (result == nullptr && size > 0) throw Abort{kOutOfMemory};
  if (block == nullptr && size > kSampledStringBytes) {
    std::memset(result, 0, kStringHeaderBytes);
    self.last_block_ = {result, size};
  }
  return result;
}

// One instruction can copy or compare a whole string without allocating, so instructions cost more
// once a long string exists.
void Meter::inspect_last_block() {
  const std::string_view block = std::exchange(last_block_, {});
  if (block.empty() || !is_string(block)) return;
  longest_string_ = std::max(longest_string_, block.size());
  // A bucket normally has one or two strings, and they differ early.
  const std::size_t others = bucket_length(block, *arena_, kBucketLengthMax);
  if (others > 4) pending_ += others * (16 + block.size() / 32);
}

// Lua calls libm for `^`, and has no hook for a single opcode. So the script runs one instruction
// at a time, and the hook after a power overwrites its result.
bool Meter::replace_powers(lua_State* thread, int event) {
  const std::optional<Power> previous = std::exchange(power_, std::nullopt);
  if (event != LUA_HOOKCOUNT) {  // if a power was due, it has ended in a metamethod or an error
    lua_sethook(thread, lua_gethook(thread), lua_gethookmask(thread), 1);
    return true;
  }
  if (previous) {
    lua_pushnumber(thread, previous->value);
    lua_replace(thread, previous->index);
  }
  if (const auto next = next_power(thread, *arena_)) {
    power_ = {next->result_index, portable::pow(next->base, next->exponent)};
    charge(kPowerWork + next->text_bytes / 2);
  }
  if (++instructions_ < kSamplingInterval) return false;
  instructions_ = 0;
  return true;
}

void Meter::count_instructions(lua_State* state) {
  const auto hook = [](lua_State* thread, lua_Debug* debug) {
    Meter& self = of(thread);
    if (self.watches_powers_ && !self.replace_powers(thread, debug->event)) return;
    if (self.is_revised()) self.running_ = thread;
    if (debug->event == LUA_HOOKCOUNT) {
      self.inspect_last_block();
      if (self.is_revised()) self.charge(kHookInterval * hidden_work(thread, *self.arena_));
      self.charge(kHookInterval * (kInstructionWork + self.longest_string_ / 256));
    } else if (debug->event != LUA_HOOKTAILRET) {
      const std::size_t values = static_cast<std::size_t>(lua_gettop(thread)) +
                                 (debug->event == LUA_HOOKCALL ? forwarded_arguments(thread) : 0);
      self.charge(kCallEventWork + kPassedValueWork * values);
      // The first argument of a library function is usually its subject, and no number.
      if (self.is_revised() && debug->event == LUA_HOOKCALL &&
          self.longest_string_ > kNumeralBytesMin && lua_getinfo(thread, "S", debug) != 0 &&
          debug->what[0] == 'C')
        for (int i = lua_gettop(thread); i > 1; --i) self.charge_numeral(thread, i);
    }
  };
  lua_sethook(state, hook, LUA_MASKCOUNT | LUA_MASKCALL | LUA_MASKRET,
              of(state).is_revised() ? kSamplingInterval : kHookInterval);
}

void Meter::charge_numeral(lua_State* state, int index) {
  if (!is_revised() || lua_type(state, index) != LUA_TSTRING) return;
  const std::size_t length =
      std::strspn(lua_tostring(state, index), "0123456789abcdefABCDEFxXpP+-. \t\n\v\f\r");
  if (length > kNumeralBytesMin) charge(2 * length);
}

void Meter::push_error_text(lua_State* state, std::string_view text) {
  inspect_last_block();
  const std::size_t pending = pending_;
  const std::size_t longest_string = longest_string_;
  defer();
  lua_pushlstring(state, text.data(), text.size());
  last_block_ = {};
  longest_string_ = longest_string;
  pending_ = pending;
  charge(2 * kAllocationWork);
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
