#include "agents/kinds/agents/echo_promises.hpp"

#include <string_view>

#include <fmt/format.h>

#include "core/base/match.hpp"
#include "core/base/numbers.hpp"

namespace ovid::agents {

void EchoPromises::event(const agent::Event& event) {
  expected_.reset();
  std::visit(base::Match{
                 [&](const agent::Start& e) {
                   if (!e.recovered) return;
                   if (e.recovered->checkpoint) keep(*e.recovered->checkpoint);
                   kept_ += e.recovered->appended.size();
                   given_ = kept_;
                 },
                 [&](const agent::Line& e) {
                   expected_ = agent::Reply{e.client, fmt::format("{} {}\n", given_ + 1, e.text)};
                 },
                 [](const auto&) {},
             },
             event);
}

void EchoPromises::keep(std::string_view checkpoint) {
  const auto number = base::numbers::whole<std::uint64_t>(checkpoint);
  if (!number) return broken("a checkpoint is not a number");
  if (*number < kept_)
    broken(fmt::format("a checkpoint of {} forgets that {} numbers were given", *number, kept_));
  kept_ = *number;
}

void EchoPromises::effect(const agent::Effect& effect) {
  if (std::holds_alternative<agent::Append>(effect)) ++kept_;
  if (const auto* checkpoint = std::get_if<agent::Checkpoint>(&effect)) keep(checkpoint->value);
  const auto* reply = std::get_if<agent::Reply>(&effect);
  if (!reply) return;
  if (!expected_) return broken(fmt::format("unexpected effect: {}", text_of(effect)));
  if (*reply != *expected_)
    broken(fmt::format("does {}, not {}", text_of(effect), text_of(*expected_)));
  expected_.reset();
  ++given_;
}

void EchoPromises::stepped() {
  if (expected_) broken(fmt::format("missing effect: {}", text_of(*expected_)));
  if (kept_ < given_)
    broken(fmt::format("issues number {} but persisted a count of only {}", given_, kept_));
}

}  // namespace ovid::agents
