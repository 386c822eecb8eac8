#include "app/launch/labs_program.hpp"

#include <algorithm>
#include <any>
#include <cerrno>
#include <string>
#include <vector>

#include "app/commands/monitor/watch_command.hpp"
#include "app/launch/exit_status.hpp"
#include "app/launch/lab_commands.hpp"
#include "app/launch/node_run.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/invocation.hpp"

namespace ovid::app {
namespace {

constexpr Help kLabsHelp{"COMMAND [options]",
                         "Ovid's labs: the chatroom, three-phase commit and Paxos.\n"
                         "All other commands are in build/ovid, which python/build compiles.",
                         "--help --version", "chat 0 3"};

void refuse_file(const std::string& option, const AgentKinds& /*kinds*/, FeedChoice& choice) {
  refuse(option, choice.file,
         "needs the whole program; run python/build, and then use build/ovid watch");
}

int run_labs(int argc, char** argv) {
  Surroundings around = surroundings();
  around.program = program_invocation_short_name;
  around.invocation = own_program();
  const std::vector<Command> commands{node_command(around), chat_command(around),
                                      watch_command(around, refuse_file)};
  const std::vector<std::string> words = command_words(argc, argv);
  const std::any options =
      read_command(words, kLabsHelp, {{"Chat and lab commands", commands}}, around);
  if (const auto* node = std::any_cast<NodeOptions>(&options)) return run_lab_node(*node);
  if (const auto* watch = std::any_cast<WatchOptions>(&options))
    return with_results_written(run_watch(*watch));
  auto answer = std::any_cast<Answer>(options);
  const bool is_known =
      !words.empty() && std::ranges::count(commands, words.front(), &Command::name) > 0;
  // The help of a command mentions others, such as `ovid keys`.
  const bool is_command_help =
      is_known && answer.exit_code == 0 && std::ranges::count(words, "--version") == 0;
  if (is_command_help || (answer.exit_code != 0 && !words.empty() && !is_known))
    answer.text += "note: all other commands are in build/ovid, which python/build compiles\n";
  return configuration_status(give(answer));
}

}  // namespace

int labs_program(int argc, char** argv) {
  return exit_status_of([&] { return run_labs(argc, argv); });
}

}  // namespace ovid::app
