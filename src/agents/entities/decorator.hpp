#pragma once

// The base of an application that runs the handlers of another one in a different way.

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "agents/entities/application.hpp"

namespace ovid::entities {

class Decorator : public Application {
 public:
  explicit Decorator(std::shared_ptr<Application> decorated) : decorated_(std::move(decorated)) {}

  const Schema& schema() const final { return decorated_->schema(); }
  std::string decoding_error(const EntityId& entity, const StoredState& state) final {
    return decorated_->decoding_error(entity, state);
  }
  std::string arguments_error(const StoredArguments& arguments) final {
    return decorated_->arguments_error(arguments);
  }
  TaskResult fake(const TaskAttempt& attempt, Environment& environment) final {
    return decorated_->fake(attempt, environment);
  }
  AttemptRun run_with_fakes(const TaskAttempt& attempt, const FakeStates& fakes,
                            Environment& environment) override {
    return decorated_->run_with_fakes(attempt, fakes, environment);
  }
  std::vector<std::string> reached_awaits() final { return decorated_->reached_awaits(); }
  WorkerProgram worker() const final { return decorated_->worker(); }

 protected:
  Application& decorated() const { return *decorated_; }

 private:
  const std::shared_ptr<Application> decorated_;
};

}  // namespace ovid::entities
