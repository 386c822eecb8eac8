#include "agents/kvs/lua/interpreter.hpp"

#include <array>
#include <cfenv>
#include <clocale>
#include <utility>

#include <fmt/format.h>

#include "agents/kvs/lua/internals.hpp"
#include "agents/kvs/lua/libraries.hpp"
#include "agents/kvs/lua/meter.hpp"
#include "agents/kvs/lua/replies.hpp"
#include "agents/kvs/sha1.hpp"
#include "core/base/words.hpp"

// Lua's errors use longjmp, so they are raised only where no variable has a destructor.

namespace ovid::lua {
namespace {

constexpr std::size_t kCallWork = 300;
constexpr const char* kPreludeName = "=redis";

/// Executes the command on the stack and pushes its reply. False if that is an error.
bool call_host(lua_State* state) {
  Meter& meter = Meter::of(state);
  resp::Arguments command;
  for (int i = 1; i <= lua_gettop(state); ++i) {
    if (lua_type(state, i) == LUA_TNUMBER) {
      push_string(state, fmt::format("{:.17g}", lua_tonumber(state, i)));
      lua_replace(state, i);
    } else if (lua_type(state, i) != LUA_TSTRING) {
      return push_reply(state,
                        "-ERR Lua redis lib command arguments must be strings or integers\r\n");
    }
    command.push_back(string_at(state, i));
    meter.charge(kCallWork / 4 + command.back().size() / 4);
  }
  if (command.empty())
    return push_reply(state,
                      "-ERR Please specify at least one argument for this redis lib call\r\n");
  meter.charge(kCallWork);
  lua_getfield(state, LUA_REGISTRYINDEX, "resp3");
  const auto reply = meter.host().call(command, lua_toboolean(state, -1) != 0);
  if (!reply) throw Abort{};
  if (meter.is_revised()) lua_settop(state, 0);  // the arguments may fill the stack
  return push_reply(state, *reply);
}

int redis_call(lua_State* state) {
  return call_host(state) ? 1 : lua_error(state);
}

int redis_pcall(lua_State* state) {
  call_host(state);
  return 1;
}

template <bool kIsError>
int make_reply(lua_State* state) {
  if (lua_gettop(state) != 1 || lua_type(state, 1) != LUA_TSTRING) {
    push_reply(state, "-ERR wrong number or type of arguments\r\n");
    return 1;
  }
  std::string_view text = string_at(state, 1);
  if (kIsError && text.starts_with('-')) text.remove_prefix(1);
  lua_newtable(state);
  lua_pushstring(state, kIsError && text.find(' ') == std::string_view::npos ? "ERR " : "");
  push_string(state, text);
  lua_concat(state, 2);
  lua_setfield(state, -2, kIsError ? "err" : "ok");
  return 1;
}

int hash_sha1(lua_State* state) {
  if (lua_gettop(state) != 1) return luaL_error(state, "wrong number of arguments");
  Meter::of(state).charge(kCallWork + 4 * string_at(state, 1).size());
  push_string(state, agents::sha1_hex(string_at(state, 1)));
  return 1;
}

int set_protocol(lua_State* state) {
  const lua_Number version = lua_tonumber(state, 1);
  if (version != 2 && version != 3) return luaL_error(state, "RESP version must be 2 or 3.");
  lua_pushboolean(state, version == 3 ? 1 : 0);
  lua_setfield(state, LUA_REGISTRYINDEX, "resp3");
  return 0;
}

int return_true(lua_State* state) {
  lua_pushboolean(state, 1);
  return 1;
}

int return_nothing(lua_State* /*state*/) {
  return 0;
}

/// Turns any error into a table with its text and the line of the script.
int locate_error(lua_State* state) {
  if (!lua_istable(state, 1)) {
    lua_newtable(state);
    lua_pushliteral(state, "ERR ");
    push_string(state, lua_isstring(state, 1) != 0 ? string_at(state, 1) : luaL_typename(state, 1));
    lua_concat(state, 2);
    lua_setfield(state, -2, "err");
  }
  lua_Debug frame{};
  for (int level = 1; frame.currentline <= 0 && lua_getstack(state, level, &frame) != 0; ++level) {
    lua_getinfo(state, "Sl", &frame);
    if (Meter::of(state).is_revised() && std::string_view(frame.source) == kPreludeName)
      frame.currentline = 0;
  }
  lua_pushinteger(state, frame.currentline);
  lua_setfield(state, LUA_REGISTRYINDEX, "line");
  return 1;
}

constexpr luaL_Reg kRedisFunctions[] = {
    {"call", redis_call},
    {"pcall", redis_pcall},
    {"error_reply", make_reply<true>},
    {"status_reply", make_reply<false>},
    {"sha1hex", hash_sha1},
    {"setresp", set_protocol},
    {"replicate_commands", return_true},
    {"set_repl", return_nothing},
    {"log", return_nothing},
    {nullptr, nullptr},
};
/// There is no debugger, and one user, who may do everything.
constexpr luaL_Reg kRevisedRedisFunctions[] = {
    {"acl_check_cmd", return_true},
    {"breakpoint", [](lua_State* state) { return lua_pushboolean(state, 0), 1; }},
    {"debug", return_nothing},
    {nullptr, nullptr},
};

/// Any change to it moves the objects of Edition::Original, and so changes the order of `pairs`.
constexpr std::string_view kPrelude = R"lua(
redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING = 0, 1, 2, 3
redis.REPL_NONE, redis.REPL_AOF, redis.REPL_REPLICA, redis.REPL_SLAVE, redis.REPL_ALL = 0, 1, 2, 2, 3
redis.REDIS_VERSION, redis.REDIS_VERSION_NUM = "7.0.0", 0x070000
KEYS, ARGV = {}, {}

local protected_call, rawget, type = pcall, rawget, type
local function error_as_text(ok, ...)
  if not ok and type(...) == "table" and type(rawget(..., "err")) == "string" then
    return false, rawget(..., "err")
  end
  return ok, ...
end
function pcall(...) return error_as_text(protected_call(...)) end

local refuse, unsupported = load, {bit = true, struct = true, cmsgpack = true}
setmetatable(_G, {
  __index = function(_, name)
    if unsupported[name] then refuse() end
    error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
  end,
  __newindex = function() error("Attempt to modify a readonly table", 2) end,
})
)lua";

/// Gives this thread the C locale and default floating point, whatever an agent's code has set.
class StandardEnvironment {
 public:
  StandardEnvironment() {
    std::fegetenv(&floating_point_);
    std::fesetenv(FE_DFL_ENV);
  }
  ~StandardEnvironment() {
    std::fesetenv(&floating_point_);
    freelocale(uselocale(locale_));
  }
  StandardEnvironment(const StandardEnvironment&) = delete;

 private:
  locale_t locale_ = uselocale(newlocale(LC_ALL_MASK, "C", nullptr));
  std::fenv_t floating_point_{};
};

/// A state with its libraries loaded, as each script finds it.
class Interpreter {
 public:
  explicit Interpreter(Edition edition) : edition_(edition) {
    const StandardEnvironment environment;
    lua_atpanic(state_, [](lua_State*) -> int { throw Abort{kOutOfMemory}; });
    open_libraries(state_);
    luaL_register(state_, "redis", kRedisFunctions);
    load_source(state_, kPrelude, kPreludeName);
    lua_call(state_, 0, 0);
    if (meter_.is_revised()) {
      luaL_register(state_, nullptr, kRevisedRedisFunctions);
      revise_libraries(state_);
    }
    if (meter_.is_portable()) make_math_portable(state_);
    lua_settop(state_, 0);
    lua_gc(state_, LUA_GCCOLLECT, 0);
    Meter::count_instructions(state_);
    arena_.save();
  }

  Edition edition() const { return edition_; }

  /// Calls `work` with the state. Nothing of it is left afterwards.
  template <typename Work>
  Outcome use(Host& host, const Work& work) {
    struct Restore {
      Interpreter& self;
      ~Restore() {
        self.arena_.restore();
        std::string().swap(self.meter_.buffer());
      }
    } const restore{*this};
    std::optional<StandardEnvironment> environment;
    if (meter_.is_revised()) environment.emplace();
    meter_ = Meter(arena_, edition_, &host);
    try {
      std::string reply = work(state_);
      meter_.flush();
      return {std::move(reply)};
    } catch (const Abort& abort) {
      return {abort.error.empty() ? "" : resp::error(abort.error), true};
    }
  }

 private:
  const Edition edition_;
  Arena arena_;
  Meter meter_{arena_, edition_};
  lua_State* const state_ = lua_newstate(Meter::allocate, &meter_);
};

/// A cache: it is in the same state before every script. Nullopt accepts any edition.
Interpreter& interpreter(std::optional<Edition> edition) {
  thread_local std::optional<Interpreter> instance;
  if (!instance || (edition && instance->edition() != edition))
    instance.emplace(edition.value_or(Edition::Portable));
  return *instance;
}

/// The line "#!lua flags=...", without its end.
std::string_view shebang_of(std::string_view body) {
  return body.starts_with("#!") ? body.substr(0, body.find('\n')) : "";
}

/// Pushes the compiled script, or returns the error reply.
std::string compile(lua_State* state, std::string_view body) {
  const std::string_view shebang = shebang_of(body);
  if (const auto engine = shebang.substr(0, shebang.find(' '));
      !engine.empty() && engine != "#!lua")
    return resp::error(fmt::format("ERR Unexpected engine in script shebang: {}", engine));
  if (load_source(state, body.substr(shebang.size()), "@user_script") == 0) return {};
  return resp::error(
      fmt::format("ERR Error compiling script (new function): {}", string_at(state, -1)));
}

void fill_global(lua_State* state, const char* name, std::span<const std::string_view> values) {
  lua_getglobal(state, name);
  int index = 0;
  for (const std::string_view value : values) {
    push_string(state, value);
    lua_rawseti(state, -2, ++index);
  }
  lua_pop(state, 1);
}

std::string execute(lua_State* state, const Script& script) {
  lua_pushcfunction(state, locate_error);
  if (std::string error = compile(state, script.body); !error.empty()) return error;
  fill_global(state, "KEYS", script.keys);
  fill_global(state, "ARGV", script.arguments);
  const bool failed = lua_pcall(state, 0, 1, 1) != 0;
  if (!failed) {
    lua_getfield(state, LUA_REGISTRYINDEX, "resp3");
    const bool script_resp3 = lua_toboolean(state, -1) != 0;
    lua_pop(state, 1);
    return pop_reply(state, {script.resp3, script_resp3});
  }
  if (lua_istable(state, -1)) {
    lua_pushliteral(state, "err");
    lua_rawget(state, -2);
  }
  const std::string_view text = string_at(state, -1);
  lua_getfield(state, LUA_REGISTRYINDEX, "line");
  return resp::error(
      fmt::format("{} script: {}, on @user_script:{}.",
                  text.empty() ? "ERR unknown error" : text.substr(0, kErrorBytesMax),
                  agents::sha1_hex(script.body), lua_tointeger(state, -1)));
}

struct NoStore final : Host {
  std::optional<std::string> call(const resp::Arguments& /*command*/, bool /*resp3*/) override {
    return {};
  }
  bool charge(std::size_t work) override { return (spent += work) < std::size_t{1} << 28; }
  std::uint64_t random() override { return 0; }

  std::size_t spent = 0;
};

/// Shows what a build of Lua or cjson can change: addresses and the order of keys, the collector,
/// buffer sizes, limits, optional features, and the wording of errors. Its result and its work are
/// those of level 2. It avoids what depends on the locale or on libm.
constexpr std::string_view kConformanceScript = R"lua(
local seen = {}
local function see(...)
  for i = 1, select("#", ...) do seen[#seen + 1] = tostring((select(i, ...))) end
end
local mixed = {10, 20, 30, [true] = 1, [-7] = 2, [2 ^ 40] = 3, [see] = 4, [seen] = 5}
for i = 1, 20 do mixed[("key"):rep(i)] = i end
for i = 1, 20, 3 do mixed[("key"):rep(i)] = nil end
for _, value in pairs(mixed) do see(value) end
for _, library in ipairs({_G, string, table, math, coroutine, cjson}) do
  for name in pairs(library) do see(name) end
end
see(cjson._VERSION, cjson.encode({1 / 3, 2 ^ 53, "a/\0", {}, {x = cjson.null}}))
see(cjson.encode(cjson.decode('[1e2, 0.25, "\\u00e9", {"a": [true]}]')))
see(pcall(cjson.decode, "{"))
see(pcall(cjson.encode, {1 / 0}))
see(pcall(function() return seen.none.field end))
see(pcall(string.find, "a", ("(a?)"):rep(33)))
see(loadstring("return " .. ("("):rep(300)))
see(loadstring("return [[ [[ ]]"))
see((function(...) return arg and arg.n end)(1, 2))
see(2 ^ 63, -7 % 3, tonumber("0x10"), string.format("%5d %x %q", 2 ^ 40, 255, "\r"))
see(coroutine.wrap(function(...) coroutine.yield(select("#", ...)) end)(unpack(mixed, 1, 3)))
see(#("ab"):rep(10000):gsub("b", "cd", 100), collectgarbage("count"), {})
return redis.sha1hex(table.concat(seen, " "))
)lua";
constexpr std::string_view kConformingReply = "$40\r\nddef9e7d4d6ebc527ab89937017f3284f6fa1b99\r\n";
constexpr std::size_t kConformingWork = 301'987;
/// For what level 3 measures in addition.
constexpr std::string_view kHiddenWorkScript = R"lua(
local list, digits = {}, ("1"):rep(200)
for i = 1, 500 do list[i] = digits + 1 end
for i = 1, 20 do list[-i], list[1 - i] = true, nil end
)lua";
constexpr std::size_t kConformingHiddenWork = 76760;
/// Names the first result that is wrong. It checks that the Meter replaces powers, and then the
/// operations that level 4 leaves to Lua and the C library, because standards fix their results.
constexpr std::string_view kArithmeticScript = R"lua(
local tenth, halfway = 0.1, "1.00000000000000011102230246251565404236316680908203125"
if (tenth * 100) ^ 23 ~= 1e23 or tenth ^ 0.3 ~= math.pow(tenth, 0.3) then return "a power" end
if tonumber(halfway) ~= 1 or tonumber(halfway .. "1") ~= 1 + 2 ^ -52 or
    tonumber("2.4703282292062328e-324") ~= math.ldexp(1, -1074) or tonumber("0x1.8p1") ~= 3 then
  return "a parsed number"
end
if ("%.0f %.2f %.20f %g"):format(2.5, 0.125, tenth, 1 / 0) .. " " .. 1e23 ~=
    "2 0.12 0.10000000000000000555 inf 1e+23" then
  return "a formatted number"
end
if math.ldexp(3, -1075) ~= 1e-323 then return "a subnormal number" end
if ARGV[1] and 1 % tenth ~= 0 then return "a remainder" end
)lua";
/// The usual builds of Lua for other architectures fuse the multiplication and subtraction of `%`.
#ifdef __x86_64__
constexpr std::array<std::string_view, 1> kArithmeticArguments{"rounds twice"};
#else
constexpr std::array<std::string_view, 0> kArithmeticArguments{};
#endif

}  // namespace

std::optional<std::string> nonconformity() try {
  if (!has_known_layout()) return "its objects have an unknown memory layout";
  const StandardEnvironment environment;
  std::optional<Interpreter> sample(Edition::Original);
  NoStore host;
  const auto run_sample = [&](std::string_view body, std::span<const std::string_view> args = {}) {
    return sample->use(host, [&](lua_State* state) { return execute(state, {body, {}, args}); });
  };
  if (run_sample(kConformanceScript).reply != kConformingReply)
    return "a test script has a different result";
  if (host.spent != kConformingWork)
    return fmt::format("a test script takes {} units of work instead of {}", host.spent,
                       kConformingWork);
  if (!run_sample("pcall(load)").aborted) return "a script can catch the end of its budget";
  sample.emplace(Edition::Revised);
  host.spent = 0;
  if (run_sample(kHiddenWorkScript); host.spent != kConformingHiddenWork)
    return fmt::format("a test script takes {} units of work instead of {}", host.spent,
                       kConformingHiddenWork);
  sample.emplace(Edition::Portable);
  const std::string reply = run_sample(kArithmeticScript, kArithmeticArguments).reply;
  if (reply != resp::kNull) {
    const std::string_view lines = base::halves_of(reply, '\n').second;
    return fmt::format("a test script rounds {} differently", base::halves_of(lines, '\r').first);
  }
  return std::nullopt;
} catch (const Abort&) {
  return "its libraries cannot be loaded";
}

Outcome run(const Script& script, Host& host) {
  return interpreter(script.edition).use(host, [&](lua_State* state) {
    return execute(state, script);
  });
}

std::optional<std::string> syntax_error(std::string_view body) {
  NoStore host;
  const StandardEnvironment environment;
  Outcome outcome =
      interpreter(std::nullopt).use(host, [&](lua_State* state) { return compile(state, body); });
  if (outcome.reply.empty()) return std::nullopt;
  return std::move(outcome.reply);
}

bool declares_no_writes(std::string_view body) {
  return shebang_of(body).find("no-writes") != std::string_view::npos;
}

}  // namespace ovid::lua
