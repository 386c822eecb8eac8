#include <memory>
#include <set>
#include <string>

#include "dispenser.hpp"
#include <ovid/agent/invariants.hpp>
#include <ovid/app/program.hpp>

/// Observes the events of all customers in a simulated run.
class EachTicketOnce final : public ovid::agent::InvariantChecker {
 public:
  void on_event(const ovid::agent::Event& event) override {
    const auto* answer = std::get_if<ovid::agent::Delivery>(&event);
    if (answer && !given_.emplace(answer->contents).second)
      report_violation("ticket " + std::string(answer->contents) + " was given twice");
  }

 private:
  std::set<std::string> given_;
};

int main(int argc, char** argv) {
  const ovid::app::AgentKind dispenser{
      .type = {.name = "dispenser"},
      .make = [](const ovid::config::Attributes&) { return std::make_unique<Dispenser>(); }};
  ovid::app::AgentKind customer = ovid::app::builtin_kind("tty");
  customer.type.name = "customer";
  customer.set_invariants([](const auto&) { return std::make_unique<EachTicketOnce>(); });
  return ovid::app::program(argc, argv, {dispenser, customer});
}
