#include "agents/kvs/lua/internals.hpp"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <optional>

namespace ovid::lua {
namespace {

static_assert(sizeof(void*) == 8 && LUA_VERSION_NUM == 501);

template <typename Field>
Field field_at(const void* object, std::ptrdiff_t offset) {
  Field value{};
  std::memcpy(&value, static_cast<const char*>(object) + offset, sizeof value);
  return value;
}

// A value is eight bytes and its type. A node of a hash part is a value, its key, and the next node
// with the same main position.
constexpr std::size_t kValueBytes = 16;
constexpr std::ptrdiff_t kTypeOffset = 8;
constexpr std::size_t kNodeBytes = 40;
constexpr std::ptrdiff_t kNodeKeyOffset = 16;
constexpr std::ptrdiff_t kNodeNextOffset = 32;
constexpr int kDeadKeyType = 11;
constexpr std::ptrdiff_t kStringHashOffset = 12;
constexpr std::ptrdiff_t kStringLengthOffset = 16;
constexpr std::size_t kTableBytes = 64;
constexpr std::ptrdiff_t kNodeCountLog2Offset = 11;
constexpr std::ptrdiff_t kCurrentFrameOffset = 40;
constexpr std::ptrdiff_t kHookedInstructionOffset = 48;  // of the one after it
constexpr std::ptrdiff_t kFrameBytes = 40;  // its base, function, top, next instruction, ...
constexpr std::ptrdiff_t kNextInstructionOffset = 24;
constexpr std::ptrdiff_t kFrameFunctionOffset = 8;
constexpr std::ptrdiff_t kPrototypeOffset = 32;  // in a closure
constexpr std::ptrdiff_t kConstantsOffset = 16;  // in a prototype

/// The slots are numbered in the order of next(): the array part, then the hash part.
class TableLayout {
 public:
  explicit TableLayout(const void* table)
      : array_(field_at<const char*>(table, 24)),
        nodes_(field_at<const char*>(table, 32)),
        array_size_(field_at<std::uint32_t>(table, 56)),
        node_count_(std::size_t{1} << field_at<std::uint8_t>(table, kNodeCountLog2Offset)) {}

  /// Then its pointer to the last free node has passed the first.
  static bool is_rehashing(const void* table) {
    return field_at<std::uintptr_t>(table, 40) < field_at<std::uintptr_t>(table, 32);
  }

  std::size_t size() const { return array_size_ + node_count_; }
  bool is_empty(std::size_t slot) const {
    return field_at<int>(slot < array_size_ ? array_ + slot * kValueBytes
                                            : nodes_ + (slot - array_size_) * kNodeBytes,
                         kTypeOffset) == LUA_TNIL;
  }

  /// Whether all slots are used, and they and the links between them lie inside the arena.
  bool is_full_within(const Arena& arena) const {
    if (!arena.contains(array_, array_size_ * kValueBytes) ||
        !arena.contains(nodes_, node_count_ * kNodeBytes))
      return false;
    for (std::size_t node = 0; node < node_count_; ++node)
      if (const auto* next = field_at<const char*>(nodes_ + node * kNodeBytes, kNodeNextOffset);
          next != nullptr && !arena.contains(next, kNodeBytes))
        return false;
    for (std::size_t slot = 0; slot < size(); ++slot)
      if (is_empty(slot)) return false;
    return true;
  }

  /// Of the key at `index`. Adds the nodes that the search visits to `visited`.
  std::optional<std::size_t> slot_of(lua_State* state, int index, std::size_t& visited) const {
    const int type = lua_type(state, index);
    const std::size_t odd_count = (node_count_ - 1) | 1;
    std::uint64_t bits = reinterpret_cast<std::uintptr_t>(lua_topointer(state, index));
    std::size_t position = static_cast<std::uint32_t>(bits) % odd_count;
    if (type == LUA_TNUMBER) {
      const double number = lua_tonumber(state, index);
      if (number >= 1 && number <= static_cast<double>(array_size_))
        if (const auto whole = static_cast<std::size_t>(number);
            static_cast<double>(whole) == number)
          return whole - 1;
      bits = std::bit_cast<std::uint64_t>(number);
      position = static_cast<std::uint32_t>(bits + (bits >> 32)) % odd_count;
    } else if (type == LUA_TSTRING) {
      const char* const string = lua_tostring(state, index) - kStringHeaderBytes;
      bits = reinterpret_cast<std::uintptr_t>(string);
      position = field_at<std::uint32_t>(string, kStringHashOffset) % node_count_;
    } else if (type == LUA_TBOOLEAN) {
      return std::nullopt;
    }
    for (const char* node = nodes_ + position * kNodeBytes; node != nullptr;
         node = field_at<const char*>(node, kNodeNextOffset), ++visited) {
      const int its_type = field_at<int>(node, kNodeKeyOffset + kTypeOffset);
      if ((its_type == type || (its_type == kDeadKeyType && type >= LUA_TSTRING)) &&
          field_at<std::uint64_t>(node, kNodeKeyOffset) == bits)
        return array_size_ + static_cast<std::size_t>(node - nodes_) / kNodeBytes;
    }
    return std::nullopt;
  }

 private:
  const char* const array_;
  const char* const nodes_;
  const std::size_t array_size_;
  const std::size_t node_count_;
};

constexpr std::string_view kLayoutSample = R"lua(
local check = ...
local function forward(...) return (check(...)) end
return forward({1, 2, 3, key = true, [9] = true}, "key")
)lua";

/// The table and the key of kLayoutSample are at the indexes 1 and 2.
bool has_known_values(lua_State* state, const Arena& arena) {
  const void* const address = lua_topointer(state, 1);
  const std::string_view key(lua_tostring(state, 2) - kStringHeaderBytes,
                             kStringHeaderBytes + sizeof "key");
  if (!arena.contains(key.data(), key.size()) || !is_string(key) ||
      !arena.contains(address, kTableBytes) ||
      field_at<std::uint8_t>(address, kNodeCountLog2Offset) != 1)
    return false;
  const TableLayout table(address);
  std::size_t visited = 0;
  return table.size() == 5 && table.is_full_within(arena) &&
         table.slot_of(state, 2, visited).has_value();
}

bool has_known_frames(lua_State* state, const Arena& arena) {
  const auto* const frame = field_at<const char*>(state, kCurrentFrameOffset);
  if (!arena.contains(frame, kFrameBytes) || !arena.contains(frame - kFrameBytes, kFrameBytes))
    return false;
  const auto* const next = field_at<const char*>(frame - kFrameBytes, kNextInstructionOffset);
  return arena.contains(next, 4) && arena.contains(next - 8, 8) && forwarded_arguments(state) == 2;
}

int check_layout_sample(lua_State* state) {
  void* memory = nullptr;
  lua_getallocf(state, &memory);
  const Arena& arena = *static_cast<const Arena*>(memory);
  lua_pushboolean(state, has_known_values(state, arena) && has_known_frames(state, arena) ? 1 : 0);
  return 1;
}

/// What a long chain of tables under this event adds to a lookup.
std::size_t inheritance_work(lua_State* state, int index, const char* event) {
  constexpr std::size_t kUsualDepth = 8, kDepthMax = 100;
  std::size_t depth = 0;
  lua_pushvalue(state, index);
  for (; depth < kDepthMax && luaL_getmetafield(state, -1, event) != 0; ++depth)
    lua_remove(state, -2);
  lua_pop(state, 1);
  return depth > kUsualDepth ? 4 * depth : 0;
}

}  // namespace

std::size_t rehashed_slots(lua_State* state, std::size_t block_size) {
  constexpr int kRegistersMax = 250;
  if (block_size % kNodeBytes != 0 || !std::has_single_bit(block_size / kNodeBytes)) return 0;
  for (int i = std::min(lua_gettop(state), kRegistersMax); i > 0; --i)
    if (lua_istable(state, i) && TableLayout::is_rehashing(lua_topointer(state, i)))
      return slot_count(state, i);
  return 0;
}

std::size_t lookup_work(lua_State* state, int table, int key) {
  std::size_t visited = 0;
  if (lua_istable(state, table))
    TableLayout(lua_topointer(state, table)).slot_of(state, key, visited);
  return visited > 8 ? visited : 0;
}

std::size_t hidden_work(lua_State* state, const Arena& arena) {
  constexpr std::uint32_t kGet = 6, kSet = 9, kMethod = 11, kAdd = 12, kNegate = 18,
                          kConcatenate = 21, kLess = 24, kLessOrEqual = 25;
  const char* const address = field_at<const char*>(state, kHookedInstructionOffset) - 4;
  if (!arena.contains(address, 4)) return 0;
  const auto instruction = field_at<std::uint32_t>(address, 0);
  const std::uint32_t opcode = instruction % 64;
  // The operands as indexes. That of a constant lies above the stack, and so has no value.
  const auto operand = [&](int shift, std::uint32_t count) {
    return std::min(static_cast<int>((instruction >> shift) % count), lua_gettop(state)) + 1;
  };
  const int a = operand(6, 256), b = operand(23, 512), c = operand(14, 512);
  const auto text = [state](int index) {
    return lua_type(state, index) == LUA_TSTRING
               ? std::string_view(lua_tostring(state, index), lua_objlen(state, index))
               : "";
  };
  if (opcode == kGet || opcode == kMethod)
    return lookup_work(state, b, c) + inheritance_work(state, b, "__index");
  if (opcode == kSet) return lookup_work(state, a, b) + inheritance_work(state, a, "__newindex");
  if (opcode >= kAdd && opcode <= kNegate)
    return (text(b).size() + (opcode == kNegate ? 0 : text(c).size())) / 2;
  if (opcode == kLess || opcode == kLessOrEqual) {  // a call of strcoll for each null byte
    const std::string_view left = text(b);
    const auto end = std::ranges::mismatch(left, text(c)).in1;
    return static_cast<std::size_t>((end - left.begin()) / 64 +
                                    2 * std::count(left.begin(), end, '\0'));
  }
  std::size_t work = 0;
  for (int i = b; opcode == kConcatenate && i <= c; ++i)
    work += lua_type(state, i) == LUA_TNUMBER ? 40U : 0U;
  return work;
}

std::optional<PowerInstruction> next_power(lua_State* state, const Arena& arena) {
  constexpr std::uint32_t kPower = 17, kFirstConstant = 256;
  const char* const address = field_at<const char*>(state, kHookedInstructionOffset) - 4;
  if (!arena.contains(address, 4)) return std::nullopt;
  const auto instruction = field_at<std::uint32_t>(address, 0);
  if (instruction % 64 != kPower) return std::nullopt;
  // has_known_layout() does not reach prototypes, so these pointers are checked.
  const auto follow = [&](const char* object, std::ptrdiff_t offset) {
    return arena.contains(object, kFrameBytes) ? field_at<const char*>(object, offset) : nullptr;
  };
  const auto* const frame = field_at<const char*>(state, kCurrentFrameOffset);
  const char* const closure = follow(follow(frame, kFrameFunctionOffset), 0);
  const char* const constants = follow(follow(closure, kPrototypeOffset), kConstantsOffset);
  PowerInstruction power{.result_index = static_cast<int>((instruction >> 6) % 256) + 1};
  const auto read = [&](std::uint32_t operand, double& number) {
    const char* const values = operand < kFirstConstant ? follow(frame, 0) : constants;
    if (!arena.contains(values, kValueBytes)) return false;
    const char* const value = values + operand % kFirstConstant * kValueBytes;
    const int type = field_at<int>(value, kTypeOffset);
    number = field_at<double>(value, 0);
    if (type != LUA_TSTRING) return type == LUA_TNUMBER;
    const auto* const string = field_at<const char*>(value, 0);
    power.text_bytes += field_at<std::size_t>(string, kStringLengthOffset);
    number = std::strtod(string + kStringHeaderBytes, nullptr);
    return true;
  };
  if (!read(instruction >> 23, power.base) || !read((instruction >> 14) % 512, power.exponent))
    return std::nullopt;
  return power;
}

bool has_known_layout() {
  Arena arena;  // owns the state
  const auto allocate = [](void* memory, void* block, std::size_t old_size, std::size_t size) {
    return static_cast<Arena*>(memory)->resize(block, old_size, size);
  };
  lua_State* const state = lua_newstate(allocate, &arena);
  if (state == nullptr ||
      luaL_loadbuffer(state, kLayoutSample.data(), kLayoutSample.size(), "=layout") != 0)
    return false;
  lua_pushcfunction(state, check_layout_sample);
  return lua_pcall(state, 1, 1, 0) == 0 && lua_toboolean(state, -1) != 0;
}

std::size_t slot_count(lua_State* state, int index) {
  return lua_istable(state, index) ? TableLayout(lua_topointer(state, index)).size() : 0;
}

std::size_t slots_until_next(lua_State* state) {
  if (!lua_istable(state, 1)) return 0;
  const TableLayout table(lua_topointer(state, 1));
  std::size_t visited = 1;
  std::size_t slot = 0;
  if (!lua_isnoneornil(state, 2)) {
    const auto previous = table.slot_of(state, 2, visited);
    if (!previous) return table.size();
    slot = *previous + 1;
  }
  for (; slot < table.size() && table.is_empty(slot); ++slot) ++visited;
  return visited;
}

std::size_t forwarded_arguments(lua_State* state) {
  constexpr std::uint32_t kOpcodeMask = 63;
  constexpr std::uint32_t kCall = 28;
  constexpr std::uint32_t kTailCall = 29;
  constexpr std::uint32_t kVararg = 37;
  const char* const caller = field_at<const char*>(state, kCurrentFrameOffset) - kFrameBytes;
  // Only a Lua function with `...` has values between itself and its base.
  const std::size_t count = static_cast<std::size_t>(field_at<const char*>(caller, 0) -
                                                     field_at<const char*>(caller, 8)) /
                                kValueBytes -
                            1;
  if (count == 0) return 0;
  const char* const next = field_at<const char*>(caller, kNextInstructionOffset);
  const std::uint32_t current = field_at<std::uint32_t>(next, -4) & kOpcodeMask;
  if (current != kCall && current != kTailCall) return 0;
  return (field_at<std::uint32_t>(next, -8) & kOpcodeMask) == kVararg ? count : 0;
}

bool is_string(std::string_view block) {
  return block[kTypeOffset] == LUA_TSTRING &&
         field_at<std::size_t>(block.data(), kStringLengthOffset) ==
             block.size() - kStringHeaderBytes - 1;
}

std::size_t bucket_length(std::string_view block, const Arena& arena, std::size_t limit) {
  std::size_t length = 0;
  // A buffer of the script's own bytes may look like a string.
  for (const char* each = field_at<const char*>(block.data(), 0);
       length < limit && arena.contains(each, sizeof each); each = field_at<const char*>(each, 0))
    ++length;
  return length;
}

}  // namespace ovid::lua
