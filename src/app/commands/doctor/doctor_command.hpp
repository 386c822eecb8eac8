#pragma once
// `ovid doctor`: says why nodes do not see each other, and what to do.

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "app/commands/doctor/diagnosis.hpp"
#include "app/commands/doctor/remote_diagnosis.hpp"
#include "runtime/server/options/node_options.hpp"

namespace ovid::app {

/// The command line as typed.
struct RawDoctor {
  RawNode node;      // of which it has the options that all nodes of a grid share
  std::string file;  // a configuration; empty: none
  AgentKinds kinds;  // for it
  bool json = false;
};

struct DoctorOptions {
  GridPlan plan;  ///< its mesh.nodes: 0 if it is to be found out
  bool json = false;
  std::string key{};                   ///< as typed, or the key directory of a JSON file
  std::optional<RemoteGrid> remote{};  ///< replaces `plan` for a service, or a grid with keys
};

void declare_doctor(CLI::App& doctor, RawDoctor& raw);
/// The options, or an error that names the wrong value.
std::variant<DoctorOptions, std::string> doctor_options_of(const RawDoctor& raw);

/// For people: a line a node, then the findings.
std::string report(const Examination& examination, const std::vector<Finding>& findings);
/// For programs: one JSON object on one line, see docs/operating/troubleshooting.md.
std::string json_report(const Examination& examination, const std::vector<Finding>& findings);

/// Exit status: 0 nothing is wrong, 1 something is.
int run_doctor(const DoctorOptions& options, const Surroundings& surroundings);

}  // namespace ovid::app
