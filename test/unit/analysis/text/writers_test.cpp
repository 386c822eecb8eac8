// Any bytes, through every writer of SVG, HTML, JSON and terminal text, give valid output.
// Independent parsers decide what is valid. A new writer gets a line in one of the check functions.

#include <algorithm>
#include <string>
#include <type_traits>
#include <variant>
#include <vector>

#include <expat.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>
#include <rapidcheck/gtest.h>

#include "agents/legacy_json/config/picture.hpp"
#include "analysis/feed/json.hpp"
#include "analysis/history/drawing.hpp"
#include "analysis/history/json_lines.hpp"
#include "analysis/history/reading.hpp"
#include "analysis/view/exports.hpp"
#include "analysis/view/figure.hpp"
#include "analysis/view/page.hpp"
#include "analysis/view/page_data.hpp"
#include "app/commands/chat/chat_view.hpp"
#include "app/commands/doctor/doctor_command.hpp"
#include "app/commands/inspect/recorded_run.hpp"
#include "core/base/shown.hpp"
#include "core/observe/text.hpp"
#include "ovid/agent/effect.hpp"
#include "platform/cli/results.hpp"
#include "runtime/server/log/log_line.hpp"

namespace ovid {
namespace {

bool is_xml(const std::string& text) {
  XML_Parser parser = XML_ParserCreate("UTF-8");
  const auto status = XML_Parse(parser, text.data(), static_cast<int>(text.size()), XML_TRUE);
  XML_ParserFree(parser);
  return status == XML_STATUS_OK;
}

bool is_json(const std::string& text) {
  return nlohmann::json::accept(text);
}

/// UTF-8 with no control character but the newline.
bool is_terminal_text(std::string text) {
  unsigned char previous = 0;
  for (char& c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte == 0x7f || (previous == 0xc2 && byte < 0xa0)) return false;
    if (c == '\n' || c == '"' || c == '\\') c = ' ';
    previous = byte;
  }
  return is_json('"' + text + '"');
}

bool is_one_line(const std::string& text) {
  return text.find('\n') >= text.size() - 1 || text.empty();
}

/// Collects the names of the writers whose output is invalid.
class Outputs {
 public:
  /// `is_printable`: the input needs no escape or replacement, so one betrays a split character.
  explicit Outputs(bool is_printable) : is_printable_(is_printable) {}

  void expect(const char* writer, bool holds) {
    if (!holds && invalid_.find(writer) == std::string::npos) (invalid_ += writer) += "; ";
  }
  void check(const char* writer, bool (*is_valid)(const std::string&), const std::string& text) {
    const bool is_altered = text.find("\\x") < text.size() || text.find("\ufffd") < text.size();
    expect(writer, is_valid(text) && !(is_printable_ && is_altered));
  }
  void terminal(const char* writer, const std::string& text) {
    check(
        writer, [](const std::string& each) { return is_terminal_text(each); }, text);
  }
  void line(const char* writer, const std::string& text) {
    terminal(writer, text);
    expect(writer, is_one_line(text));
  }
  const std::string& invalid() const { return invalid_; }

 private:
  bool is_printable_;
  std::string invalid_;
};

/// One event of each kind that has string fields, with the bytes in all of them.
template <typename... E>
std::vector<observe::Event> events_with(const std::string& bytes,
                                        const std::variant<E...>& /*any*/) {
  std::vector<observe::Event> events;
  const auto add = [&](auto event) {
    bool has_text = false;
    event.fields([&]<typename T>(std::string_view, const T& field) {
      if constexpr (std::is_same_v<T, std::string>) {
        const_cast<std::string&>(field) = bytes;
        has_text = true;
      }
    });
    if (has_text) events.emplace_back(event);
  };
  (add(E{}), ...);
  return events;
}

void check_event(const observe::Event& event, Outputs& outputs) {
  const auto logged = [&](app::LogFormat format) {
    app::LineBuffer line;
    app::append_line(line, format, {}, event);
    return fmt::to_string(line);
  };
  outputs.line("text log", logged(app::LogFormat::Text));
  outputs.check("JSON log", is_json, logged(app::LogFormat::Json));
  std::string feed;
  feed::append_object(feed, {}, {}, event, 64);
  outputs.check("feed", is_json, feed);
  outputs.expect("feed", is_one_line(feed));
  outputs.line("watch", observe::text_of(event));
  outputs.line("show", app::line_of({}, {{}, event}, {}));
}

void check_page(const view::Diagram& diagram, Outputs& outputs) {
  const std::string data = view::page_data_of(diagram);
  const std::size_t head = data.find(R"({"broken")");
  const std::size_t end = data.find('}', data.find(R"("start":)"));
  outputs.check("page data", is_json, data.substr(head, end + 1 - head));
  // The page is its template plus base64, which cannot hold markup.
  std::string page = view::page_with(data);
  const std::size_t at = page.find('>', page.find("<script id=\"run\"")) + 1;
  const char* base64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=";
  outputs.expect("HTML", page.erase(at, page.find_first_not_of(base64, at) - at) == view::kPage);
}

void check_run(const std::string& bytes, Outputs& outputs) {
  const record::Unknown unknown{bytes, {{bytes, bytes}}};
  const record::Missing missing{bytes, 1};
  for (const record::Entry& entry : std::vector<record::Entry>{{{}, unknown},
                                                               {{}, missing},
                                                               {{}, record::Broken{bytes}},
                                                               {{}, record::Inputs{bytes, bytes}}})
    outputs.line("show", app::line_of({}, entry, {}));
  view::Process process;
  for (const observe::Event& event : events_with(bytes, observe::Event{})) {
    check_event(event, outputs);
    process.events.push_back({{}, event});
  }
  process.events.push_back({{}, unknown});
  process.events.push_back({{}, missing});
  const view::Diagram diagram({{process}, view::Run::Broken{{}, bytes}, {bytes}}, {});
  outputs.check("draw --svg", is_xml, view::figure_of(diagram).value_or(""));
  outputs.check("draw --chrome", is_json, view::chrome_trace_of(diagram));
  const std::string log = view::shiviz_log_of(diagram);
  outputs.terminal("draw --shiviz", log);
  outputs.expect("draw --shiviz",
                 std::count(log.begin(), log.end(), '\n') == 2 + 2 * std::ssize(process.events));
  check_page(diagram, outputs);
}

void check_history(const std::string& bytes, Outputs& outputs) {
  const history::Operation operation{1, history::Kind::Cas, bytes, bytes, bytes, true, 1, 2};
  const history::Conflict conflict{{operation}, {operation}};
  outputs.check("linearizable -o", is_xml, history::svg_drawing_of(conflict));
  outputs.check("linearizable --history", is_json, history::write_line(operation));
  outputs.terminal("conflict", history::text_drawing_of(conflict));
  for (const char* start :
       {"", "{\"", "{:type :ok :process ", "{:process 1 :type ", "jepsen.util 1 :invoke :"}) {
    const auto result = history::read(start + bytes + " ,nil 1}");
    if (const auto* error = std::get_if<history::Damage>(&result))
      outputs.line("history error", error->what);
  }
}

void check_commands(const std::string& bytes, Outputs& outputs) {
  config::Configuration configuration;
  configuration.boxes.emplace_back().name = bytes;
  configuration.agents[{1}].type = bytes;
  outputs.check("plan", is_xml, config::svg_of(configuration));
  const std::string dot = config::dot_of(configuration);
  const std::size_t label = dot.find("label=") + 6;  // DOT quotes it as JSON would
  outputs.check("Graphviz", is_json, dot.substr(label, dot.find(";\n", label) - label));
  app::ChatView chat({}, {"127.0.0.1:3000"});
  outputs.line("chat", chat.show({{}, app::Said{{}, bytes}}));
  outputs.terminal("chat", chat.answer(bytes));
  outputs.line("sim --trace", agent::text_of(agent::Effect(agent::Append{bytes})));
  const std::vector<app::Finding> findings{{"kind", {}, bytes, bytes}};
  outputs.terminal("doctor report", app::report({}, findings));
  outputs.check("doctor --json", is_json, app::json_report({}, findings));
  testing::internal::CaptureStderr();
  app::print_error(bytes);
  outputs.terminal("standard error", testing::internal::GetCapturedStderr());
}

std::string invalid_writers(const std::string& bytes, bool is_printable) {
  Outputs outputs(is_printable);
  check_run(bytes, outputs);
  check_history(bytes, outputs);
  check_commands(bytes, outputs);
  return outputs.invalid();
}

RC_GTEST_PROP(Writers, GiveValidOutputForAnyBytes, ()) {
  const auto special = rc::gen::elementOf(std::vector<std::string>{
      "]]>", "</script>", "<!--", "&", "\"", "\\", "\n", "\x1b[2J", "\xc2\x9b", "\xef\xbf\xbf",
      "\xef\xbf\xbe", "\xed\xa0\x80", "\xc0\x80", "\xf4\x90\x80\x80", "я", "€", "😀",
      std::string(1, '\0')});
  const auto byte = rc::gen::map(rc::gen::resize(100, rc::gen::arbitrary<char>()),
                                 [](char c) { return std::string(1, c); });
  std::string bytes;
  for (const auto& piece :
       *rc::gen::container<std::vector<std::string>>(rc::gen::oneOf(special, byte)))
    bytes += piece;
  RC_ASSERT(invalid_writers(bytes, false) == std::string());
}

TEST(Writers, TruncateBetweenCharacters) {
  std::string text;
  while (text.size() <= app::kLineBytesMax) text += "😀";
  for (const char* padding : {"", "a"})
    EXPECT_EQ(invalid_writers(padding + text + padding, true), "");
}

TEST(Writers, KeepOrdinaryText) {
  for (const char* text : {"broadcast привет всем узлам в этой сети", "a[b[0]]>1"}) {
    EXPECT_EQ(invalid_writers(text, true), "");
    EXPECT_EQ(base::shown(text), text);
  }
}

TEST(Writers, EscapeBidirectionalControlsThoughKeysMayHaveThem) {
  for (const char last : std::string_view("\x8e\x8f\xaa\xab\xac\xad\xae")) {
    const std::string control{'\xe2', '\x80', last};
    EXPECT_TRUE(base::on_one_line(control).starts_with(R"(\xe2\x80\x)"));
    EXPECT_TRUE(base::is_printable(control));
  }
  EXPECT_EQ(base::printable_lines("\u2066x\u2069\n\u061c"),
            "\\xe2\\x81\\xa6x\\xe2\\x81\\xa9\n\\xd8\\x9c");
  // Hebrew, the joiner of emoji and the narrow space are ordinary text.
  EXPECT_EQ(base::on_one_line("\u05d0\u200d\u202f"), "\u05d0\u200d\u202f");
}

}  // namespace
}  // namespace ovid
