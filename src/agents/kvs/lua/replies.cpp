#include "agents/kvs/lua/replies.hpp"

#include <charconv>
#include <cstdint>
#include <limits>
#include <utility>

#include <fmt/format.h>

#include "agents/kvs/lua/libraries.hpp"
#include "agents/kvs/lua/meter.hpp"
#include "agents/kvs/resp.hpp"

namespace ovid::lua {
namespace {

constexpr std::size_t kValueWork = 60;
constexpr int kReplyDepthMax = 1000;
constexpr std::size_t kReplyBytesMax = std::size_t{64} << 20;

/// Replaces the value on top by a table that holds it.
void wrap(lua_State* state, const char* field) {
  lua_createtable(state, 0, 1);
  lua_insert(state, -2);
  lua_setfield(state, -2, field);
}

void push_next(lua_State* state, std::string_view& input);

void push_aggregate(lua_State* state, std::string_view& input, char type, int count) {
  lua_createtable(state, type == '*' ? count : 0, 0);
  for (int i = 1; i <= count; ++i) {
    if (type == '*') lua_pushinteger(state, i);
    push_next(state, input);
    if (type == '%') push_next(state, input);
    if (type == '~') lua_pushboolean(state, 1);
    lua_rawset(state, -3);
  }
  if (type != '*') wrap(state, type == '%' ? "map" : "set");
}

void push_next(lua_State* state, std::string_view& input) {
  Meter::of(state).charge(kValueWork);
  if (lua_checkstack(state, 8) == 0) throw Abort{kOutOfMemory};
  const char type = input.at(0);
  const std::string_view line = input.substr(1, input.find("\r\n") - 1);
  input.remove_prefix(line.size() + 3);
  double number = 0;
  std::from_chars(line.data(), line.data() + line.size(), number);
  if (type == '_') {
    lua_pushnil(state);
  } else if (type == '#' || (number < 0 && (type == '$' || type == '*'))) {
    lua_pushboolean(state, line == "t" ? 1 : 0);
  } else if (type == ':' || type == ',') {
    lua_pushnumber(state, number);
    if (type == ',') wrap(state, "double");
  } else if (type == '$' || type == '=') {
    const auto size = static_cast<std::size_t>(number);
    Meter::of(state).charge(size / 4);
    push_string(state, input.substr(0, size));
    input.remove_prefix(size + 2);
  } else if (type == '*' || type == '%' || type == '~') {
    push_aggregate(state, input, type, static_cast<int>(number));
  } else if (type == '-') {
    Meter::of(state).push_error_text(state, line);
    wrap(state, "err");
  } else {
    push_string(state, line);
    wrap(state, "ok");
  }
}

class ReplyWriter {
 public:
  ReplyWriter(lua_State* state, Protocols protocols) : state_(state), protocols_(protocols) {}

  void pop(int depth) {
    if (depth > kReplyDepthMax || lua_checkstack(state_, 8) == 0)
      throw Abort{"ERR the script's reply is nested too deeply; it had no effect"};
    const int type = lua_type(state_, -1);
    const bool truth = lua_toboolean(state_, -1) != 0;
    if (type == LUA_TTABLE)
      write_table(depth + 1);
    else if (type == LUA_TSTRING)
      resp::append_bulk(output, string_at(state_, -1));
    else if (type == LUA_TNUMBER)
      output += fmt::format(":{}\r\n", truncated(lua_tonumber(state_, -1)));
    else if (type == LUA_TBOOLEAN && protocols_.script_resp3)
      output += protocols_.client_resp3 ? (truth ? "#t\r\n" : "#f\r\n")
                : truth                 ? ":1\r\n"
                                        : ":0\r\n";
    else if (type == LUA_TBOOLEAN && truth)
      output += ":1\r\n";
    else
      output += protocols_.client_resp3 ? "_\r\n" : resp::kNull;
    lua_pop(state_, 1);
    Meter::of(state_).charge(kValueWork);
    if (output.size() > kReplyBytesMax)
      throw Abort{"ERR the script's reply exceeds 64 MiB; it had no effect"};
  }

  std::string output;

 private:
  static std::int64_t truncated(double number) {
    const bool fits = number >= -0x1p63 && number < 0x1p63;
    return fits ? static_cast<std::int64_t>(number) : std::numeric_limits<std::int64_t>::min();
  }

  /// Pushes the field of the table on top if it has this type.
  bool push_field(const char* name, int type) {
    lua_pushstring(state_, name);
    lua_rawget(state_, -2);
    if (lua_type(state_, -1) == type) return true;
    lua_pop(state_, 1);
    return false;
  }

  void write_line(char type) {
    const std::string_view text = string_at(state_, -1).substr(0, kErrorBytesMax);
    output += type + resp::error(text.substr(0, text.find('\0'))).substr(1);
  }

  void write_entries(bool with_values, int depth) {
    charge_slots(state_, -1);
    std::size_t count = 0;
    for (lua_pushnil(state_); lua_next(state_, -2) != 0; lua_pop(state_, 1)) ++count;
    output += protocols_.client_resp3 ? resp::header(with_values ? '%' : '~', count)
                                      : resp::header('*', with_values ? 2 * count : count);
    for (lua_pushnil(state_); lua_next(state_, -2) != 0;) {
      lua_pushvalue(state_, -2);
      pop(depth);
      if (with_values)
        pop(depth);
      else
        lua_pop(state_, 1);
    }
  }

  void write_array(int depth) {
    int count = 0;
    for (bool found = true; found; lua_pop(state_, 1)) {
      lua_rawgeti(state_, -1, count + 1);
      found = !lua_isnil(state_, -1);
      count += found ? 1 : 0;
    }
    output += resp::header('*', static_cast<std::size_t>(count));
    for (int i = 1; i <= count; ++i) {
      lua_rawgeti(state_, -1, i);
      pop(depth);
    }
  }

  bool write_verbatim() {
    if (!push_field("verbatim_string", LUA_TTABLE)) return false;
    const int top = lua_gettop(state_);
    std::string format;
    if (push_field("format", LUA_TSTRING))
      format = (std::string(string_at(state_, -1).substr(0, 3)) + "   ").substr(0, 3) + ":";
    lua_settop(state_, top);
    const bool is_complete = !format.empty() && push_field("string", LUA_TSTRING);
    if (is_complete)
      output += protocols_.client_resp3
                    ? "=" + resp::bulk(format.append(string_at(state_, -1))).substr(1)
                    : resp::bulk(string_at(state_, -1));
    lua_settop(state_, top - 1);
    return is_complete;
  }

  void write_table(int depth) {
    const bool is_revised = Meter::of(state_).is_revised();
    if (push_field("err", LUA_TSTRING)) {
      write_line('-');
    } else if (push_field("ok", LUA_TSTRING)) {
      write_line('+');
    } else if (push_field("double", LUA_TNUMBER)) {
      const std::string text = fmt::format("{:.17g}", lua_tonumber(state_, -1));
      output += protocols_.client_resp3 ? "," + text + "\r\n" : resp::bulk(text);
    } else if (is_revised && push_field("big_number", LUA_TSTRING)) {
      const std::string line = resp::error(string_at(state_, -1)).substr(1);
      output += protocols_.client_resp3 ? "(" + line : resp::bulk(line.substr(0, line.size() - 2));
    } else if (is_revised && write_verbatim()) {
      return;
    } else if (push_field("map", LUA_TTABLE)) {
      write_entries(true, depth);
    } else if (push_field("set", LUA_TTABLE)) {
      write_entries(false, depth);
    } else {
      return write_array(depth);
    }
    lua_pop(state_, 1);
  }

  lua_State* const state_;
  const Protocols protocols_;
};

}  // namespace

bool push_reply(lua_State* state, std::string_view reply) {
  const bool is_error = reply.starts_with('-');
  push_next(state, reply);
  return !is_error;
}

std::string pop_reply(lua_State* state, Protocols protocols) {
  ReplyWriter writer(state, protocols);
  writer.pop(0);
  return std::move(writer.output);
}

}  // namespace ovid::lua
