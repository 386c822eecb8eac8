#include "verify/maelstrom/findings.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/check.hpp"
#include "verify/maelstrom/workload.hpp"

namespace ovid::maelstrom {
namespace {

using Severity = base::Finding::Severity;

struct ProblemType {
  Problem problem;
  const char* kind;
  Severity severity;
  const char* text;
};

constexpr std::array kProblemTypes{
    ProblemType{Problem::NoProgress, "no-progress", Severity::Error, "no progress"},
    ProblemType{Problem::Unavailable, "unavailable", Severity::Error, "unavailable"},
    ProblemType{Problem::Undecided, "undecided", Severity::Unknown, "undecided"},
    ProblemType{Problem::MalformedReply, "malformed-reply", Severity::Warning, "malformed reply"},
    ProblemType{Problem::StrayReply, "stray-reply", Severity::Warning, "stray reply"},
    ProblemType{Problem::FailedFinalRead, "failed-final-read", Severity::Warning,
                "failed final read"},
    ProblemType{Problem::RareSuccess, "rare-success", Severity::Warning, "rare success"},
    ProblemType{Problem::NoOperations, "no-operations", Severity::Warning, "no operations"},
    ProblemType{Problem::WrongEcho, "wrong-echo", Severity::Error, "wrong echo"},
    ProblemType{Problem::DuplicateId, "duplicate-id", Severity::Error, "duplicate id"},
    ProblemType{Problem::LostMessage, "lost-message", Severity::Error, "lost message"},
    ProblemType{Problem::LostElement, "lost-element", Severity::Error, "lost element"},
    ProblemType{Problem::NothingRead, "nothing-read", Severity::Unknown, "nothing was read"},
    ProblemType{Problem::InventedMessage, "invented-message", Severity::Warning,
                "invented message"},
    ProblemType{Problem::InventedElement, "invented-element", Severity::Warning,
                "invented element"},
    ProblemType{Problem::RepeatedMessage, "repeated-message", Severity::Warning,
                "repeated message"},
    ProblemType{Problem::RepeatedElement, "repeated-element", Severity::Warning,
                "repeated element"},
    ProblemType{Problem::IncompleteNode, "incomplete-node", Severity::Warning, "incomplete node"},
    ProblemType{Problem::WrongCount, "wrong-count", Severity::Error, "wrong count"},
    ProblemType{Problem::ImpossibleCount, "impossible-count", Severity::Warning,
                "impossible count"},
    ProblemType{Problem::NoConvergence, "no-convergence", Severity::Warning, "no convergence"},
    ProblemType{Problem::NotLinearizable, "not-linearizable", Severity::Error, "not linearizable"},
    ProblemType{Problem::UntrueError, "untrue-error", Severity::Warning, "untrue error"},
    ProblemType{Problem::InconsistentOffsets, "inconsistent-offsets", Severity::Error,
                "inconsistent-offsets"},
    ProblemType{Problem::Duplicate, "duplicate", Severity::Error, "duplicate"},
    ProblemType{Problem::AbortedRead, "G1a", Severity::Error, "G1a"},
    ProblemType{Problem::LostWrite, "lost-write", Severity::Error, "lost-write"},
    ProblemType{Problem::Unseen, "unseen", Severity::Error, "unseen"},
    ProblemType{Problem::NonmonotonicSend, "nonmonotonic-send", Severity::Error,
                "nonmonotonic-send"},
    ProblemType{Problem::NonmonotonicPoll, "nonmonotonic-poll", Severity::Error,
                "nonmonotonic-poll"},
    ProblemType{Problem::PollSkip, "poll-skip", Severity::Error, "poll-skip"},
    ProblemType{Problem::MisplacedPoll, "misplaced-poll", Severity::Warning, "misplaced poll"},
    ProblemType{Problem::ForgottenCommit, "forgotten-commit", Severity::Warning,
                "forgotten commit"},
    ProblemType{Problem::InventedCommit, "invented-commit", Severity::Warning, "invented commit"},
    ProblemType{Problem::AlteredTransaction, "altered-transaction", Severity::Warning,
                "altered transaction"},
    ProblemType{Problem::InvisibleWrites, "invisible-writes", Severity::Warning,
                "invisible writes"},
};

}  // namespace

std::vector<Problem> all_problems() {
  std::vector<Problem> problems(kProblemTypes.size());
  std::ranges::transform(kProblemTypes, problems.begin(), &ProblemType::problem);
  return problems;
}

base::Finding finding_of(Problem problem) {
  const auto* type = std::ranges::find(kProblemTypes, problem, &ProblemType::problem);
  base::check(type != kProblemTypes.end(), "every problem has a type");
  return {type->kind, type->severity, type->text};
}

void Findings::add(base::Finding finding) {
  if (std::ranges::count(problems, finding.kind, &base::Finding::kind) > 0) return;
  const auto position =
      std::ranges::upper_bound(problems, finding.severity, {}, &base::Finding::severity);
  problems.insert(position, std::move(finding));
}

void Findings::add(Problem problem, std::string details,
                   const std::vector<const Operation*>& operations) {
  if (has(problem)) return;
  base::Finding finding = finding_of(problem);
  finding.details = std::move(details);
  for (const Operation* each : operations) finding.details += "\n  " + text_of(*each);
  add(std::move(finding));
}

bool Findings::has(Severity severity) const {
  return std::ranges::count(problems, severity, &base::Finding::severity) > 0;
}

bool Findings::has(Problem problem) const {
  return std::ranges::count(problems, finding_of(problem).kind, &base::Finding::kind) > 0;
}

}  // namespace ovid::maelstrom
