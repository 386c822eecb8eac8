#include <string>
#include <variant>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "analysis/history/checker.hpp"
#include "analysis/history/reading.hpp"

namespace ovid::history {
namespace {

/// "valid N" or "invalid N" for a history of N operations, or "LINE: error".
std::string judge_text(const std::string& text) {
  const auto result = read(text);
  if (const auto* error = std::get_if<Damage>(&result))
    return fmt::format("{}: {}", error->line, error->what);
  const auto& history = std::get<History>(result);
  const Verdict verdict = check(history, [](std::size_t) { return true; }).verdict;
  return fmt::format("{} {}", verdict == Verdict::Linearizable ? "valid" : "invalid",
                     history.operations.size());
}

/// An invocation and its completion, on one line.
std::string edn_call(const std::string& function, const std::string& value,
                     const char* type = "ok") {
  return fmt::format(
      "{{:process 0 :type :invoke :f :{0} :value {1}}} "
      "{{:process 0 :type :{2} :f :{0} :value {1}}} ",
      function, value, type);
}

std::string judge_write_and_read(const std::string& written, const std::string& seen) {
  return judge_text(edn_call("write", written) + edn_call("read", seen));
}

TEST(Jepsen, AFailedOperationDidNotTakePlace) {
  const std::string failed = edn_call("write", "7") + edn_call("cas", "[7 8]", "fail");
  EXPECT_EQ(judge_text(failed + edn_call("read", "7")), "valid 2");
  EXPECT_EQ(judge_text(failed + edn_call("read", "8")), "invalid 2");
}

TEST(Jepsen, AHistoryMayHaveNothingToCheck) {
  EXPECT_EQ(judge_text(edn_call("write", "7", "fail")), "valid 0");
  for (const char* text : {"[]", "()", "{:process :nemesis :type :info :f :cut}",
                           "INFO jepsen.util - :nemesis\t:info\t:cut\tnil"})
    EXPECT_EQ(judge_text(text), "valid 0") << text;
  for (const char* text : {"; a comment", "INFO jepsen.core - Starting", "a shopping list"})
    EXPECT_TRUE(judge_text(text).starts_with("1: no operations found")) << text;
}

TEST(Jepsen, DifferentValuesAreNotConflated) {
  const auto values = {"nil", R"("")", R"("nil")", "1", R"("1")", "1.0", ":a", "a", R"(\a)"};
  for (const std::string written : values)
    for (const std::string seen : values)
      EXPECT_EQ(judge_write_and_read(written, seen), written == seen ? "valid 2" : "invalid 2")
          << written << " " << seen;
  EXPECT_EQ(judge_text(edn_call("read", R"("")")), "invalid 1");
}

TEST(Jepsen, SpellingsOfOneValueAreEqual) {
  EXPECT_EQ(judge_write_and_read("+12", "12N"), "valid 2");
  EXPECT_EQ(judge_write_and_read("1.50", "15e-1"), "valid 2");
  EXPECT_EQ(judge_write_and_read("\\newline", "\\u000a"), "valid 2");
  EXPECT_EQ(judge_write_and_read("\"\\u00e9\\u20ac\\ud83d\\ude00\\n\"", "\"é€😀\n\""), "valid 2");
}

TEST(Jepsen, AKeyValueStoreMayAnswerWithAnEmptyStringForAMissingKey) {
  EXPECT_EQ(judge_text(edn_call("get :key 1", R"("")")), "valid 1");
  EXPECT_EQ(judge_text(edn_call("put :key 1", R"("")") + edn_call("get :key 1", "nil")),
            "invalid 2");
}

TEST(Jepsen, EdnIsReadByItsSpecification) {
  const std::string events = R"edn( ; a comment with " and ]
    #jepsen.history.Op{:process 1, :type :invoke ; }
                       :f :write :value #_ #_ 1 [2] 3;three
                       :at #inst "2020-01-01" :others [\] \" \; #{1 2} ##Inf #"\d" 1/2 2.5M]}
    #_{:process 9}
    {:process 1 :type :info :f :write :error "two;
     lines"} {:process 2 :type :invoke :f :read} {:process 2 :type :ok :f :read :value 3} #_x
  )edn";
  for (const std::string& text : {events, "[" + events + "]", "\xef\xbb\xbf(" + events + ")"})
    EXPECT_EQ(judge_text(text), "valid 2");
}

TEST(Jepsen, JsonMayBeAnArrayOrASequence) {
  for (const bool is_array : {false, true}) {
    std::string text;
    for (const char* members : {R"("process":"nemesis","type":"info","f":"cut","value":{"\"}":[]})",
                                R"("process":0,"type":"invoke","f":"cas","value":["k",[null,1]])",
                                R"("process":0,"type":"ok","f":"cas","value":["k",[null,1]])",
                                R"("process":1,"type":"invoke","f":"read","value":["k",null])",
                                R"("process":1,"type":"ok","f":"read","value":["k",null])"})
      text += fmt::format("{}{{\n {}\n}}", is_array && !text.empty() ? "," : "\n", members);
    EXPECT_EQ(judge_text(is_array ? "[" + text + "]" : text), "invalid 2");
  }
}

TEST(Jepsen, ALogMayContainAnythingBetweenItsEvents) {
  for (const char* prefix : {"INFO  jepsen.util - ", "INFO [12:00] jepsen worker 1 - jepsen.print ",
                             "12:00{GMT}\tINFO\t[jepsen worker 1] jepsen.print: ", ""})
    for (const char* end : {"\n", "\r\n", "\r", "\x1b[0m\n"})
      EXPECT_EQ(judge_text(fmt::format("[main] starting{1}"
                                       "{0}3 nodes are up{1}"
                                       "{0}:nemesis\t:info\t:cut\t#<Partition \"a{1}b>{1}"
                                       "{0}1\t:invoke\t:cas\t[nil{1} 5]{1}"
                                       "{0}1\t:info\t:cas\t[nil 5]\ttimeout :-({1}"
                                       "\tat jepsen.util$timeout.invoke(util.clj:1){1}{1}"
                                       "{0}2\t:invoke\t:read\tnil{1}"
                                       "{0}2\t:ok\t:read\t5{1}",
                                       prefix, end)),
                "valid 2")
          << prefix;
}

TEST(Jepsen, NoEventOfALogIsDroppedSilently) {
  const std::string call = "0 :invoke :read nil\n";
  const std::string reply = "0 :ok :read 3\n";
  const std::string logger = "INFO jepsen.util - ";
  EXPECT_EQ(judge_text(call + reply + logger + ":nemesis :info :start nil\n"), "invalid 1");
  for (const char* line : {"0 ok :read 3", "0 ok read 3", "0 :ok :read 3 jepsen.util said so"})
    EXPECT_EQ(judge_text(call + line), "invalid 1") << line;
  for (const char* line : {"0 okay :read 3", "O :ok :read 3", ":ok :read 3", "0:ok :read 3"})
    EXPECT_TRUE(judge_text(call + line).starts_with("2: ")) << line;
  EXPECT_TRUE(judge_text(logger + call + reply).starts_with("2: events with and without"));
  EXPECT_TRUE(judge_text(call + logger + reply).starts_with("2: events with and without"));
  EXPECT_EQ(judge_text(logger + call + logger + reply + "Not linearizable:\n" + call + reply),
            "invalid 1");
}

TEST(Jepsen, DamagedInputGetsNoVerdict) {
  const std::string good = edn_call("write", "1") + "\n";
  EXPECT_EQ(judge_text("[" + good), "2: unexpected end of file");
  EXPECT_EQ(judge_text("[" + good + ")"), "2: unexpected ')'");
  EXPECT_EQ(judge_text(good + "{:a \"b\n\n"), "2: unterminated string");
  EXPECT_EQ(judge_text(good + "{:a 1 :a 2}"), "2: duplicate map key :a");
  EXPECT_EQ(judge_text(good + "#tag"), "2: tag without an element");
  EXPECT_EQ(judge_text(good + edn_call("append", "nil")), "2: cannot append nil");
  EXPECT_TRUE(judge_text("{:process :a :type :invoke :f :read}").starts_with("1: invalid process"));
  EXPECT_TRUE(judge_text("jepsen.util 1 :invoke :write\nINFO x").starts_with("1: incomplete"));
  EXPECT_TRUE(
      judge_text(R"([{"process":0,"type":"invoke","f":"read"})").starts_with("1: unexpected end"));
  for (const std::string start : {"{:a ", R"({"a":)"})
    EXPECT_EQ(judge_text(start + std::string(100'000, '[')), "1: nested more than 128 levels deep");
}

}  // namespace
}  // namespace ovid::history
