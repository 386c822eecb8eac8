// Fuzz target: the reader of configurations. An input is a file.
//
// Promises: the file is JSON for this reader if it is for another one. Either there are mistakes,
// in the order of their lines, each of which is one line of text without control characters; or
// every box has agents, its name is unique, and every route leads to agents that exist. Such a
// configuration can be drawn.

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "input.hpp"
#include <nlohmann/json.hpp>

#include "agents/legacy_json/config/picture.hpp"
#include "agents/legacy_json/config/reader.hpp"
#include "replication/config/json.hpp"
#include "replication/config/table.hpp"

namespace ovid::fuzz {
namespace {

using config::AttributeKind;

const std::vector<config::AgentType> kTypes{
    {.name = "a"},
    {.name = "b",
     .aliases = {"bb"},
     .attributes = {{.name = "t"},
                    {.name = "d", .kind = AttributeKind::Destinations, .required = false},
                    {.name = "n", .kind = AttributeKind::Number, .required = false, .max = 9},
                    {.name = "f", .kind = AttributeKind::Flag, .required = false},
                    {.name = "l", .kind = AttributeKind::Texts, .required = false}}},
    {.name = "c", .destinations = {{1}}},
    {.name = "x", .built = false},
};

/// Hosts are what they are called, except for h.
std::optional<std::string> address_of(const std::string& host) {
  if (host == "h") return "127.0.0.1";
  return host == "z" ? std::nullopt : std::optional(host);
}

bool is_control(char c) {
  return static_cast<unsigned char>(c) < 0x20 || c == 0x7f;
}

void check_mistakes(std::string_view file, const std::vector<config::Mistake>& mistakes) {
  const auto lines = 1 + std::count(file.begin(), file.end(), '\n');
  check(!mistakes.empty(), "a refusal has a reason");
  int last = 1;
  for (const config::Mistake& each : mistakes) {
    check(each.line >= last && each.line <= lines, "mistakes stand in the order of their lines");
    last = each.line;
    const std::string text = config::text_of(each, "f");
    check(std::none_of(text.begin(), text.end(), is_control), "a mistake is one clean line");
  }
}

void check_configuration(const config::Configuration& configuration) {
  std::vector<bool> inhabited(configuration.boxes.size());
  for (const auto& [id, agent] : configuration.agents) {
    inhabited.at(agent.box) = true;
    for (const auto& [destination, targets] : agent.routes) {
      check(!targets.empty(), "a route leads to somebody");
      for (const config::Target& each : targets)
        check(configuration.agents.contains(each.agent), "routes lead to agents that exist");
    }
  }
  check(std::find(inhabited.begin(), inhabited.end(), false) == inhabited.end(),
        "every box has agents");
  const auto names = [](const config::Box& x, const config::Box& y) { return x.name >= y.name; };
  check(std::adjacent_find(configuration.boxes.begin(), configuration.boxes.end(), names) ==
            configuration.boxes.end(),
        "boxes are sorted by unique names");
  check(!config::table_of(configuration).empty() && !config::dot_of(configuration).empty() &&
            config::svg_of(configuration).ends_with("</svg>\n"),
        "it can be drawn");
}

}  // namespace
}  // namespace ovid::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ovid;
  const fuzz::Exact own(fuzz::Input(data, size).rest());
  const std::string_view file = own.view();
  const auto json = config::read_json(file);
  const bool is_json = file.find('\0') == file.npos && nlohmann::json::accept(file);
  fuzz::check(is_json || std::holds_alternative<config::Mistake>(json), "no more than JSON");
  const auto result = config::read(file, fuzz::kTypes, fuzz::address_of);
  if (const auto* mistakes = std::get_if<std::vector<config::Mistake>>(&result))
    fuzz::check_mistakes(file, *mistakes);
  else
    fuzz::check_configuration(std::get<config::Configuration>(result));
  return 0;
}
