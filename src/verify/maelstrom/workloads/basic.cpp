#include "verify/maelstrom/workloads/basic.hpp"

namespace ovid::maelstrom {
namespace {

class EchoWorkload final : public Workload {
 public:
  EchoWorkload() { reply_members_["echo"] = {"echo"}; }

  Json plan(sim::SeededRandom& random) override {
    return {{"type", "echo"}, {"echo", "Please echo " + std::to_string(random.below(128))}};
  }

  void check(const History& history, Findings& findings) const override {
    for (const Operation& each : history)
      if (!each.is_ok("echo") || each.reply.at("echo") != each.request.at("echo"))
        findings.add(Problem::WrongEcho, "a request did not get its payload back", {&each});
  }
};

class UniqueIdsWorkload final : public Workload {
 public:
  UniqueIdsWorkload() {
    reply_members_["generate"] = {"id"};
    keeps_client_names = true;
  }

  Json plan(sim::SeededRandom& /*random*/) override { return {{"type", "generate"}}; }

  void check(const History& history, Findings& findings) const override {
    std::map<std::string, const Operation*> first;
    std::set<std::string> duplicated;
    for (const Operation& each : history) {
      if (!each.is_ok("generate")) continue;
      const auto [at, is_new] = first.emplace(json_text(each.reply.at("id")), &each);
      if (!is_new && duplicated.insert(at->first).second)
        findings.add(Problem::DuplicateId, "two requests got the same id", {at->second, &each});
    }
    findings.statistics = {
        {"attempted-count", edn_text(history.size())},
        {"acknowledged-count",
         edn_text(std::ranges::count(history, Operation::Status::Ok, &Operation::status))},
        {"duplicated-count", edn_text(duplicated.size())}};
  }
};

}  // namespace

std::unique_ptr<Workload> make_echo(const TestOptions& /*options*/) {
  return std::make_unique<EchoWorkload>();
}

std::unique_ptr<Workload> make_unique_ids(const TestOptions& /*options*/) {
  return std::make_unique<UniqueIdsWorkload>();
}

}  // namespace ovid::maelstrom
