// Lua scripts: their replies, sandbox, budget and determinism.

#include "agents/kvs/script.hpp"

#include <array>
#include <cfenv>
#include <clocale>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "agents/kvs/redis_commands.hpp"
#include "agents/kvs/script_cache.hpp"
#include "agents/kvs/sha1.hpp"
#include "ovid/agent/effect.hpp"

namespace ovid::agents {
namespace {

using namespace std::string_literals;

class ScriptTest : public testing::Test {
 protected:
  void SetUp() override {
    if (script_obstacle()) GTEST_SKIP() << *script_obstacle();
  }

  std::string run(const std::vector<std::string>& command) {
    std::string message = resp::header('*', command.size());
    for (const std::string& word : command) resp::append_bulk(message, word);
    Transaction transaction(keyspace, settings);
    return execute_redis(message, transaction);
  }
  std::string eval(const std::string& script) { return run({"eval", script, "1", "k", "arg"}); }
  std::int64_t work_of(const std::string& script) {
    Transaction transaction(keyspace, settings);
    const std::int64_t before = transaction.work_left();
    const std::string reply = execute_redis(resp::command({"eval", script, "0"}), transaction);
    EXPECT_FALSE(reply.starts_with('-')) << script << ": " << reply;
    return before - transaction.work_left();
  }

  Keyspace keyspace;
  Transaction::Settings settings{.capacity = 1 << 30, .level = 2};
};

TEST_F(ScriptTest, ConvertsValuesInBothDirections) {
  EXPECT_EQ(eval("return {1.9, KEYS[1], ARGV[1], true, false, {ok = 'fine'}, nil, 5}"),
            "*6\r\n:1\r\n$1\r\nk\r\n$3\r\narg\r\n:1\r\n$-1\r\n+fine\r\n");
  EXPECT_EQ(eval("return redis.call('set', KEYS[1], 0.5).ok"), "$2\r\nOK\r\n");
  EXPECT_EQ(eval("return redis.call('mget', KEYS[1], 'no')"), "*2\r\n$3\r\n0.5\r\n$-1\r\n");
  EXPECT_EQ(eval("redis.setresp(3) redis.call('hset', 'h', 'f', 'v') "
                 "return redis.call('hgetall', 'h').map.f"),
            "$1\r\nv\r\n");
  EXPECT_EQ(eval("return cjson.encode(cjson.decode('{\"a\":[1,null]}'))"),
            resp::bulk("{\"a\":[1,null]}"));
}

TEST_F(ScriptTest, AnErrorKeepsEarlierWritesAsInRedis) {
  const std::string script = "redis.call('set', 'k', 'x')\nredis.call('lpush', 'k', 1)";
  EXPECT_EQ(eval(script),
            "-WRONGTYPE Operation against a key holding the wrong kind of value script: " +
                sha1_hex(script) + ", on @user_script:2.\r\n");
  EXPECT_EQ(run({"get", "k"}), resp::bulk("x"));
  EXPECT_EQ(eval("return redis.pcall('incr', 'k').err:sub(1, 9)"), resp::bulk("ERR value"));
  EXPECT_TRUE(run({"eval_ro", "redis.call('del', 'k')", "0"}).starts_with("-ERR Write commands"));
  EXPECT_TRUE(script_syntax_error("return (")->starts_with("-ERR Error compiling script"));
}

TEST_F(ScriptTest, WhatOnlyRedisSupportsFailsTheScriptWithoutEffect) {
  for (const char* use : {"redis.pcall('xadd', 's', '*', 'a', 1)", "redis.call('INFO')",
                          "cmsgpack.pack(1)", "bit.bor(1, 2)", "cjson.encode_sparse_array(true)"}) {
    const std::string reply = eval("redis.call('set', 'k', 1) pcall(function() "s + use + " end)");
    EXPECT_TRUE(reply.ends_with("it had no effect\r\n")) << use << ": " << reply;
    EXPECT_EQ(run({"exists", "k"}), ":0\r\n") << use;
  }
}

TEST_F(ScriptTest, Level3NamesWhatIsMissingAndTheLineOfTheUser) {
  settings.level = 3;
  EXPECT_TRUE(eval("cjson.new()").starts_with("-ERR the script calls cjson.new,"));
  for (const char* mistake : {"\nreturn misspelt", "\nundeclared = 1", "\npcall()"})
    EXPECT_TRUE(eval(mistake).ends_with("@user_script:2.\r\n")) << mistake;
}

TEST_F(ScriptTest, Level2KeepsTheErrorTextsThatAScriptCanStore) {
  EXPECT_EQ(eval("return redis.pcall('pubsub', 'x').err"),
            resp::bulk("ERR unknown subcommand or wrong number of arguments for 'x'"));
}

TEST_F(ScriptTest, Level3LimitsOnlyWhatIsUsed) {
  settings.level = 3;
  EXPECT_EQ(
      eval("local t = {} for i = 1, 7995 do t[i] = i end return #redis.call('mget', unpack(t))"),
      ":7995\r\n");
  EXPECT_EQ(eval("local t, s = {}, ('x'):rep(999) for i = 1, 20000 do t[i] = {s} end return "
                 "#cjson.encode(t)"),
            ":20080001\r\n");
  EXPECT_EQ(eval("return #cjson.decode('[' .. ('{\"name\":\"of a record\"},'):rep(1e5) .. '1]')"),
            ":100001\r\n");
  EXPECT_TRUE(eval("cjson.decode('[' .. ('[[[[1]]]],'):rep(5e5) .. '1]')").starts_with("-OOM"));
}

TEST_F(ScriptTest, Level3ChargesTheWorkInsideAnInstruction) {
  settings.level = 3;
  const std::string list = "local t = {} for i = 1, 1e4 do t[i] = i end ";
  const std::string colliding =
      "local t, k = {}, 1023 for i = 1, 1000 do t[2^52 + i * k] = 1 end k = 2^52 ";
  for (const auto& [setup, work] : std::vector<std::pair<std::string, std::string>>{
           {list, "t[-i] = 1 t[1 - i] = nil"},
           {list, "rawset(t, -i, 1) rawset(t, 1 - i, nil)"},
           {colliding, "local v = t[k]"},
           {"local s = ('1'):rep(2000) ", "local n = s + 1"},
           {"local s = ('1'):rep(300) ", "math.floor(s)"},
           {"local s = ('1'):rep(300) ", "bit.band(1, s)"},
           {"local s = ('0'):rep(300) .. 1 ", "math.random(s)"},
           {"local s = ('0'):rep(300) .. 1 ", "string.sub('a', s)"},
           {"local s = ('1'):rep(300) ", "struct.pack('d', s)"},
           {"local s = ('\\0'):rep(500) ", "local less = s < s"},
           {"local t = {} for i = 1, 95 do t = setmetatable({}, {__index = t}) end ",
            "local a, b = t.a, t.b"},
       })
    EXPECT_GT(work_of(setup + "for i = 1, 1000 do " + work + " end") - work_of(setup), 600'000)
        << work;
  EXPECT_LT(work_of(list + "for i = 1, 1000 do t[i] = {} t[i].a = 1 end") - work_of(list), 600'000);
}

TEST_F(ScriptTest, Level3IgnoresTheRoundingModeOfTheProcess) {
  settings.level = 3;
  const std::string script = "return struct.pack('d', 1 / 3)", usual = eval(script);
  std::fesetround(FE_UPWARD);
  EXPECT_EQ(eval(script), usual);
  EXPECT_EQ(std::fegetround(), FE_UPWARD);
  std::fesetround(FE_TONEAREST);
}

TEST_F(ScriptTest, Level3IgnoresTheLocaleOfTheProcess) {
  struct Clock final : agent::AsValues {
    void done(agent::Effect /*effect*/) override {}
    agent::StepTime step_time() override { return character_bytes = MB_CUR_MAX, agent::StepTime(); }
    std::size_t character_bytes = 0;
  } clock;
  settings.level = 3;
  settings.clock = &clock;
  if (!std::setlocale(LC_ALL, "C.UTF-8")) GTEST_SKIP() << "needs the locale C.UTF-8";
  eval("return redis.call('time')");
  EXPECT_EQ(clock.character_bytes, 1U);
  EXPECT_GT(MB_CUR_MAX, 1U);
  std::setlocale(LC_ALL, "C");
}

// 10^23 lies halfway between two doubles, and glibc rounds it the other way than its numeral.
TEST_F(ScriptTest, Level4ComputesEveryPowerItself) {
  settings.level = 4;
  std::string constants = "local t = {";
  for (int i = 0; i < 300; ++i) constants += std::to_string(i + 100) + ",";
  for (const std::string& script : std::vector<std::string>{
           "return 10^23",
           "return (2 * 5) --[==[ ]] ]==]\n ^ (46 / 2)",
           "return -(-1e+1)^23",
           "return (true and .1e2)^23",
           "return 0xa --'\n^23",
           "local s = '\\'\"' .. [[']] return '10' ^ ' 23'",
           "local x, y = 10, 23 x = x ^ y return x",
           "return math.pow(10, 23)",
           "return loadstring('return 10' .. string.char(94) .. '23')()",
           "return coroutine.wrap(function(x) coroutine.yield(x^23) end)(10)",
           "local f local c = coroutine.wrap(function() coroutine.yield() return f() end) c() "
           "f = loadstring('return 10\\09423') return c()",
           constants + "} return 10^23",
       })
    EXPECT_EQ(eval("return (function() " + script + " end)() == 1e23"), ":1\r\n") << script;
}

TEST_F(ScriptTest, Level4LeavesAllElseAboutPowersAsItWas) {
  for (const char* script : {
           "return {2^3^2, -2^2, 2^-1 * 4, 1 .. 2^2, '2^2', [[2^2]], ('ab'):match('^a')}",
           "local t = setmetatable({}, {__pow = function(a, b) return type(a) .. type(b) end}) "
           "return {t^2, 2^t, 'x'^t}",
           "getmetatable('').__pow = function() return 7 end return 'x'^2",
           "local kept = 5 return {pcall(function() local x = 'x'^2 end), kept}",
           "local missing\nreturn 2^missing",
           "local f = type return f 2^2",
           "return 2^",
           "return 2^2 .. 'unfinished",
           "return 2^2 --[[ unfinished",
       }) {
    settings.level = 3;
    const std::string before = eval(script);
    settings.level = 4;
    EXPECT_EQ(eval(script), before) << script;
  }
  const std::string loop = "for i = 1, 100000 do end";
  const auto plain = static_cast<double>(work_of(loop));
  EXPECT_NEAR(static_cast<double>(work_of("local x = 2^2 " + loop)), plain, plain / 100);
}

TEST_F(ScriptTest, Level4ComputesMathWithinHalfAnUlp) {
  settings.level = 4;
  using Reference = long double (*)(long double, long double);
#define OVID_UNARY(name)                                           \
  {                                                                \
#name, [](long double x, long double) { return std::name(x); } \
  }
  const std::vector<std::pair<std::string, Reference>> functions{
      OVID_UNARY(exp),  OVID_UNARY(log),  OVID_UNARY(log10), OVID_UNARY(sqrt), OVID_UNARY(sin),
      OVID_UNARY(cos),  OVID_UNARY(tan),  OVID_UNARY(asin),  OVID_UNARY(acos), OVID_UNARY(atan),
      OVID_UNARY(sinh), OVID_UNARY(cosh), OVID_UNARY(tanh),  {"pow", powl},    {"atan2", atan2l},
      {"fmod", fmodl},  {"mod", fmodl}};
#undef OVID_UNARY
  std::vector<double> values{0.,  -0.,   1,      -1,       2,         -3, 0.5,
                             709, 1e308, 5e-324, HUGE_VAL, -HUGE_VAL, NAN};
  const std::size_t special = values.size();
  std::mt19937_64 random(1);
  for (int i = 0; i < 400; ++i) {
    const int shift = i % 4 == 0 ? static_cast<int>(random() % 2000) - 1050 : i % 9 - 54;
    values.push_back(std::ldexp(static_cast<double>(random() >> 11) - 0x1p52, shift));
  }
  std::vector<std::array<double, 2>> cases;
  for (std::size_t i = 0; i < special * special; ++i)
    cases.push_back({values[i / special], values[i % special]});
  for (std::size_t i = special; i < values.size(); ++i) cases.push_back({values[i], values[i - 1]});
  const std::string packed(reinterpret_cast<const char*>(cases.data()), 16 * cases.size());
  std::string all;
  for (const auto& [name, reference] : functions) {
    const std::string reply = run({"eval",
                                   "local all = {} for at = 1, #ARGV[1], 16 do "
                                   "local x, y = struct.unpack('dd', ARGV[1], at) "
                                   "all[#all + 1] = struct.pack('d', math[ARGV[2]](x, y)) end "
                                   "return table.concat(all)",
                                   "0", packed, name});
    ASSERT_TRUE(reply.starts_with('$')) << reply;
    all += reply;
    const char* result = &reply[reply.find('\n') + 1];
    for (const auto& [x, y] : cases) {
      double got = 0;
      std::memcpy(&got, std::exchange(result, result + 8), 8);
      const long double exact = reference(x, y);
      const auto rounded = static_cast<double>(exact);
      const long double ulp =
          std::ldexp(1.L, std::ilogb(std::isnormal(rounded) ? rounded : 0x1p-1021) - 52);
      EXPECT_TRUE(std::isnan(rounded) ? std::isnan(got)
                  : got == rounded    ? std::signbit(got) == std::signbit(rounded)
                                      : std::abs(got - exact) < 0.51L * ulp)
          << name << std::hexfloat << ' ' << x << ' ' << y << " is " << got;
    }
  }
  // Logged scripts depend on every bit, so this digest may change only with the level.
  EXPECT_EQ(sha1_hex(all), "ec779e73c2fbdf336e037114a9bbd69f72b68eb8");
}

TEST_F(ScriptTest, Level3KeepsTheMathOfLibm) {
  settings.level = 3;
  volatile double ten = 10;  // or else the compiler computes the power
  EXPECT_EQ(eval("return {double = 10^23}"), resp::bulk(fmt::format("{:.17g}", std::pow(ten, 23))));
}

TEST_F(ScriptTest, HasNoFilesProcessesOrBytecode) {
  for (const char* name : {"os", "io", "debug", "package", "require", "dofile", "loadfile", "print",
                           "newproxy", "module"})
    EXPECT_EQ(eval("return rawget(_G, '"s + name + "')"), resp::kNull) << name;
  EXPECT_TRUE(eval("return string.dump(function() end)").starts_with("-ERR"));
  EXPECT_TRUE(eval("return load(function() end)").starts_with("-ERR"));
  EXPECT_EQ(eval("return select(2, loadstring('\\27Lua'))"),
            resp::bulk("precompiled code is not accepted"));
  EXPECT_TRUE(eval("\x1bLua").starts_with("-ERR Error compiling"));
  EXPECT_TRUE(eval("return unpack({}, 0, 2^31 - 1)").starts_with("-ERR"));
}

TEST_F(ScriptTest, ExceedingABudgetHasNoEffectAndCannotBeCaught) {
  for (const char* work : {
           "while true do end",
           "coroutine.resume(coroutine.create(function() while true do end end))",
           "xpcall(function() while true do end end, function() while true do end end)",
           "local t = {} while true do t[#t + 1] = ('x'):rep(2^16) .. #t end",
           "local s = 'x' while true do s = s .. s end",
           "local s = ('x'):rep(2^22) while true do local t = s .. 'y' end",
           "string.rep('', 2^31 - 1)",
           "('a'):rep(60):find(('a*'):rep(30) .. 'b')",
           "('a'):rep(2^17):match(('a?'):rep(2^17))",
           "('a'):rep(2^20):find(('a'):rep(2^19) .. 'b', 1, true)",
           "('a'):rep(2^16):gsub('', ('b'):rep(2^16))",
           "for _ in ('a'):rep(2^16):gmatch('.-b') do end",
           "table.insert({}, -2^30, 1)",
           "local t = {} for i = 1, 1e6 do t[i] = 1 end for i = 1, 1e6 do t[i] = nil end "
           "while true do for _ in pairs(t) do end end",
           "local t = {} for i = 1, 60 do t = {t, t} end cjson.encode(t)",
           "while true do redis.call('set', 'k', ('v'):rep(2^19)) end",
       }) {
    const std::string reply =
        eval("redis.call('set', 'k', 1) pcall(function() "s + (work[0] == '(' ? "return " : "") +
             work + " end) return 'done'");
    EXPECT_TRUE(reply.starts_with('-')) << work << ": " << reply;
    EXPECT_TRUE(reply.ends_with("had no effect\r\n")) << work << ": " << reply;
    EXPECT_EQ(run({"exists", "k"}), ":0\r\n") << work;
  }
  EXPECT_TRUE(eval("local t = {} t[1] = t return t").starts_with('-'));
  EXPECT_EQ(eval("local sum = 0 for i = 1, 1e6 do sum = sum + i end return sum"),
            ":500000500000\r\n");
}

TEST_F(ScriptTest, WorkThatNoInstructionShowsIsCharged) {
  const std::string sparse =
      "local t = {} for i = 1, 2^14 do t[i] = 1 t['k' .. i] = 1 end "
      "local first = next(t) for k in pairs(t) do if k ~= first then t[k] = nil end end ";
  const std::string varargs =
      "local t = {} for i = 1, 7000 do t[i] = i end local function g() end ";
  // Values are fixed as late as possible (M. D. McIlroy: "A killer adversary for quicksort").
  const std::string worst_order =
      "local t, places, fixed, pivot = {}, {}, 0 for i = 1, 600 do t[i], places[i] = 600, i end "
      "table.sort(places, function(a, b) if t[a] == 600 and t[b] == 600 then "
      "t[a == pivot and a or b], fixed = fixed, fixed + 1 end "
      "pivot = t[a] == 600 and a or t[b] == 600 and b or pivot return t[a] < t[b] end) ";
  const std::vector<std::pair<std::string, std::string>> scripts{
      {sparse, "for i = 1, 100 do next(t, first) end"},
      {sparse, "local step = pairs(t) for i = 1, 100 do step(t, first) end"},
      {sparse, "for i = 1, 100 do cjson.encode(t) end"},
      {sparse, "local all = {} for i = 1, 100 do all[i] = {map = t} end return all"},
      {varargs, "local function f(...) for i = 1, 100 do g(...) end end f(unpack(t))"},
      {varargs,
       "local function f(n) if n == 0 then return unpack(t) end return n, f(n - 1) end f(100)"},
      {"", "for i = 1, 100 do math.fmod(1e308, 3e-308) end"},
      {"local source = ('a or '):rep(1000) ", "loadstring('return ' .. source .. 'a')"},
      {"local t, s = {}, ('x'):rep(99) ",
       "for i = 1, 255 do t[i] = s .. string.char(i) .. 'y' end"},
      {"", "for i = 1, 100 do string.format('%f', 1e308) end"},
      {worst_order, "table.sort(t)"},
  };
  for (const auto& [setup, work] : scripts)
    EXPECT_GT(work_of(setup + work) - work_of(setup), 500'000) << work;
}

TEST_F(ScriptTest, TheWordingOfAnErrorDoesNotChangeTheWork) {
  for (const char* script : {"redis.pcall('incr', 'k')", "pcall(redis.call, 'incr', 'k')"}) {
    run({"set", "k", "text"});
    const std::size_t short_error = run({"incr", "k"}).size();
    const std::int64_t work = work_of(script);
    run({"del", "k"});
    run({"sadd", "k", "member"});
    ASSERT_GT(run({"incr", "k"}).size(), short_error + 16);
    EXPECT_EQ(work_of(script), work) << script;
  }
}

TEST_F(ScriptTest, OrdinaryTraversalsAndVarargsCostLittle) {
  for (const char* key : {"i", "-i", "i + 0.5", "'k' .. i", "{}", "function() return i end"}) {
    const std::string setup = "local t = {} for i = 1, 5000 do t["s + key + "] = i end ";
    for (const char* work :
         {"for k in pairs(t) do local _ = next(t) end",
          "for k in pairs(t) do t[k] = nil if math.random(999) == 1 then collectgarbage() end end",
          "local function f(...) for i = 1, 5000 do type(i) end end f(unpack({}, 1, 5000))"})
      EXPECT_LT(work_of(setup + work) - work_of(setup), 15'000'000) << key << ": " << work;
  }
}

TEST_F(ScriptTest, OrdinaryPatternsFitTheBudget) {
  EXPECT_EQ(eval("return {(('x'):rep(5000) .. ':b:c'):match('^x-:(%a+):(.*)$')}"),
            "*2\r\n$1\r\nb\r\n$1\r\nc\r\n");
  EXPECT_EQ(
      eval("return select(2, ('f(a(b)) aa, '):rep(9999):gsub('%f[%w]%a%b() (.)%1[^%s]?', ''))"),
      ":9999\r\n");
  for (const char* malformed : {"[a", "%", "(a", "a)", "%1", "%f", "%b", "[%", "[^"})
    EXPECT_TRUE(eval("return ('a'):match('"s + malformed + "')").starts_with("-ERR")) << malformed;
}

TEST_F(ScriptTest, NothingDependsOnAddressesOrEarlierScripts) {
  const std::string script =
      "local t, seen = {}, {tostring({}), tostring(type), collectgarbage('count'), #('').rep('x', "
      "2)} "
      "for i = 1, 200 do t[i % 2 == 0 and {} or function() return i end] = i end "
      "for _, i in pairs(t) do seen[#seen + 1] = i end return seen";
  const std::string first = eval(script);
  ASSERT_TRUE(first.starts_with("*204\r\n")) << first;
  eval("string.rep = nil rawset(_G, 'left', {}) local t = {} for i = 1, 1e5 do t[i] = {} end");
  EXPECT_EQ(eval(script), first);
  EXPECT_EQ(eval("return rawget(_G, 'left')"), resp::kNull);
  std::thread([&] { EXPECT_EQ(eval(script), first); }).join();  // another arena
}

TEST_F(ScriptTest, WithShardsAKeyOfAnotherSlotFailsTheWholeScript) {
  const std::string script = "redis.call('set', '{k}1', 1) redis.pcall('set', 'other', 1)";
  settings.owns_all_slots = false;
  EXPECT_TRUE(eval(script).starts_with("-CROSSSLOT"));
  EXPECT_TRUE(eval("return redis.call('dbsize')").starts_with("-CROSSSLOT"));
  EXPECT_EQ(run({"dbsize"}), ":0\r\n");
  settings.owns_all_slots = true;
  EXPECT_EQ(eval(script), resp::kNull);
  EXPECT_EQ(run({"dbsize"}), ":2\r\n");
}

TEST(Sha1, MatchesKnownDigestsOnBothSidesOfEachPaddingBoundary) {
  EXPECT_EQ(sha1_hex("abc"), "a9993e364706816aba3e25717850c26c9cd0d89d");
  std::string bytes;
  std::string digests;
  for (int size = 0; size < 200; bytes += static_cast<char>(255 - size++))
    digests += sha1_hex(bytes);
  EXPECT_EQ(sha1_hex(digests),
            "088cca841220409c369d05f288f3b580499add45");  // from Python's hashlib
}

TEST(ScriptCache, FindsScriptsByTheirSha1AndEvictsTheOldest) {
  ScriptCache cache;
  EXPECT_EQ(cache.add(""), "da39a3ee5e6b4b0d3255bfef95601890afd80709");
  EXPECT_NE(cache.find("DA39A3EE5E6B4B0D3255BFEF95601890AFD80709"), nullptr);
  const std::string large = cache.add(std::string(ScriptCache::kBytesMax, ' '));
  EXPECT_EQ(cache.size(), 1U);
  EXPECT_NE(cache.find(large), nullptr);
}

}  // namespace
}  // namespace ovid::agents
