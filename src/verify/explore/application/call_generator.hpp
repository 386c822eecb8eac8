#pragma once

// Invents calls for guided rollouts. It takes keys and arguments from the entities that exist, and
// learns which methods take effect in which states.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "agents/entities/workload.hpp"
#include "verify/explore/application/entity_shapes.hpp"
#include "verify/explore/execution.hpp"
#include "verify/explore/random.hpp"

namespace ovid::explore {

/// Serves one release of one application. It borrows the code and the shapes.
class CallGenerator : Random {
 public:
  CallGenerator(Handlers& code, EntityShapes& shapes, std::uint64_t seed)
      : Random(seed), schema_(code.schema()), shapes_(shapes), formats_(code.formats()) {}
  CallGenerator(const CallGenerator&) = delete;

  /// Draws the rates of the next rollout.
  void begin();
  /// Returns a request that most likely takes effect, or nullopt if it has found none. It prefers
  /// the values of `examples`, whose keys may be empty.
  std::optional<std::string> draw(const ApplicationProcess& application, base::Duration now,
                                  std::span<const entities::Call> examples = {});

 private:
  using Method = entities::Schema::Method;
  struct Record {
    double tries = 0;
    double effects = 0;
  };
  struct History {
    double effects = 0;
    bool starts_work = false;
    std::unordered_map<std::uint64_t, Record> by_field{};  // of the called entity
  };
  struct Candidate {
    const entities::Schema::Type* type = nullptr;
    const Method* method = nullptr;
    const ApplicationProcess::Item* entity = nullptr;  // null for one without a state
  };

  void list_candidates(const ApplicationProcess& application);
  void add_candidates(const entities::Schema::Type& type, const ApplicationProcess::Item* entity,
                      double weight);
  /// Gives the call its formats, and returns its effect.
  ApplicationProcess::Effect try_call(entities::Call& call, const ApplicationProcess& application,
                                      base::Duration now);
  void learn(ApplicationProcess::Effect effect);
  std::string draw_arguments();
  std::string unused_key(const entities::Schema::Type& type);
  /// Implements entities::Suggestion.
  std::string suggest(std::string_view name, bool is_number);
  std::string stored_value(std::string_view name, bool is_number);
  std::string example_value(std::string_view name, bool is_number);

  const entities::Schema& schema_;
  EntityShapes& shapes_;
  entities::StringFormats formats_;
  std::unordered_map<const Method*, History> histories_;
  entities::ArgumentSource arguments_;
  // These two probabilities and the exponent last for a rollout.
  double other_keys_ = 0;
  double varied_values_ = 0;
  double rarity_exponent_ = 0;

  // These last for one draw().
  const entities::ApplicationState* state_ = nullptr;
  std::span<const entities::Call> examples_;
  std::vector<Candidate> candidates_;
  std::vector<double> weights_;
  Candidate chosen_;
  bool is_retry_ = false;
};

}  // namespace ovid::explore
