#include "app/commands/operate/resume_command.hpp"

#include <fmt/format.h>

#include "app/commands/operate/progress.hpp"
#include "platform/cli/results.hpp"
#include "runtime/operator/applications.hpp"
#include "runtime/operator/changes.hpp"
#include "runtime/server/service/grid_client.hpp"

namespace ovid::app {

int run_resume(const OperatorOptions& options) {
  GridClient grid(options.file, options.key, ProgressLog());
  const Survey survey = grid.await<Survey>(find_grid);
  if (const std::string why = survey.health().unknown_agent(options.agent); !why.empty())
    throw base::CannotStart(why);
  if (survey.layout.is_restoring(options.agent)) refuse_on({kChangeInProgress});
  if (!awaits_resumption(survey.layout, options.agent)) {
    print_result(fmt::format("{} is not paused\n", options.agent));
    return 0;
  }
  grid.await<Survey>([&](OperatorSession& session, const OnSurvey& done) {
    resume_agent(session, survey.layout, options.agent, done);
  });
  print_result(fmt::format("resumed {}\n", options.agent));
  return 0;
}

}  // namespace ovid::app
